package recipes

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// A worker is a process that holds the lock of an unfinished job, while its next job waits for the same lock.
type worker struct {
	locker        *redlatch.Locker
	release       func() // releases the lock of the unfinished job
	cancelWaiting func() // returns when the waiting call has returned
}

func TestShutdownWithAWaitingCall(t *testing.T) {
	for name, test := range map[string]struct {
		shutDown func(worker)
		wantKeys int
	}{
		"cancel first": {func(w worker) { w.cancelWaiting(); w.release() }, 0},
		"Close first":  {func(w worker) { CloseAroundReleases(w.locker, w.release) }, 0},
		// This is the hazard that the guide describes.
		"release first": {func(w worker) { w.release(); time.Sleep(time.Second) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := memory.New()
				w := startWorker(t, server)
				test.shutDown(w)
				if got := server.Keys(); len(got) != test.wantKeys {
					t.Errorf("got the keys %v at the exit, want %d", got, test.wantKeys)
				}
			})
		})
	}
}

// The second Close waits for a release that the server receives late.
func TestShutdownWithAStalledRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := memory.New()
		network := pooltest.Wrap(server)
		locker := redlatch.New(network).With(redlatch.WithNodeTimeout(100 * time.Millisecond))
		held, err := locker.Hold(t.Context(), "lock:job")
		if err != nil {
			t.Fatal(err)
		}
		CloseAroundReleases(locker, func() {
			network.Hang()
			time.AfterFunc(time.Second, network.Resume)
			held.Release()
		})
		if got := server.Keys(); len(got) != 0 {
			t.Errorf("got the keys %v at the exit, want none", got)
		}
		network.Resume()
	})
}

func startWorker(t *testing.T, server *memory.Node) worker {
	network := pooltest.Wrap(server)
	network.Delay(time.Millisecond, time.Millisecond)
	locker := redlatch.New(network).With(redlatch.WithExpiry(10 * time.Minute))
	unfinished := locker.NewMutex("lock:job")
	if err := unfinished.Lock(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var waiting sync.WaitGroup
	waiting.Go(func() { locker.NewMutex("lock:job").Lock(ctx) })
	t.Cleanup(func() { locker.Close(context.Background()) })
	time.Sleep(time.Second)
	return worker{
		locker:        locker,
		release:       func() { unfinished.Unlock(t.Context()); time.Sleep(10 * time.Millisecond) },
		cancelWaiting: func() { cancel(); waiting.Wait() },
	}
}
