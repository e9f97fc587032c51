package protocoltest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

func TestWrapConforms(t *testing.T) { protocoltest.Run(t, protocoltest.Wrap(memory.New())) }

var acquire = protocol.Request{Op: protocol.Acquire, Name: "n", Value: "v", Expiry: time.Hour, Timeout: time.Second}

// A node that hangs does not answer. When the node is resumed, it executes the requests that it has
// received.
func TestHangAndResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := memory.New()
		f := protocoltest.Wrap(node)
		f.Hang()
		start := time.Now()
		if _, err := f.Ask(context.Background(), acquire); !errors.Is(err, pool.ErrNoAnswer) {
			t.Errorf("got %v, want ErrNoAnswer", err)
		}
		if got := time.Since(start); got != acquire.Timeout {
			t.Errorf("returned after %v, want %v", got, acquire.Timeout)
		}
		if len(node.Keys()) != 0 {
			t.Error("the request took effect while the node hung")
		}
		f.Resume()
		if node.Keys()["n"] != "v" {
			t.Error("the request has not taken effect after Resume")
		}
	})
}

func TestResumeRunsTheLatestRequestFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := memory.New()
		f := protocoltest.Wrap(node)
		f.Hang()
		release := acquire
		release.Op = protocol.Release
		go f.Ask(context.Background(), acquire)
		synctest.Wait()
		go f.Ask(context.Background(), release)
		synctest.Wait()
		f.Resume()
		if node.Keys()["n"] != "v" {
			t.Error("the acquire came before the release")
		}
	})
}

func TestWrapUnboundedIgnoresContextAndTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := protocoltest.WrapUnbounded(memory.New())
		f.Hang()
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		done := make(chan struct{})
		go func() { f.Ask(ctx, acquire); close(done) }()
		time.Sleep(time.Hour)
		cancel()
		synctest.Wait()
		select {
		case <-done:
			t.Error("Ask returned, want it to ignore the context and the timeout")
		default:
		}
		f.Resume()
		<-done
	})
}

func TestRefuse(t *testing.T) {
	node := memory.New()
	f := protocoltest.Wrap(node)
	f.Refuse(errors.New("connection refused"))
	if _, err := f.Ask(context.Background(), acquire); !errors.Is(err, pool.ErrNotSent) || err.Error() != "connection refused" {
		t.Errorf("got %v", err)
	}
	if len(node.Keys()) != 0 {
		t.Error("the request took effect")
	}
	if got := f.Requests(); len(got) != 1 || got[0] != acquire {
		t.Errorf("Requests() = %v", got)
	}
}

func TestLoseReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := memory.New()
		f := protocoltest.Wrap(node)
		f.LoseReplies(1)
		if _, err := f.Ask(context.Background(), acquire); !errors.Is(err, pool.ErrNoAnswer) {
			t.Errorf("got %v, want ErrNoAnswer", err)
		}
		if node.Keys()["n"] != "v" {
			t.Error("the request has not taken effect")
		}
		if a, err := f.Ask(context.Background(), acquire); err != nil || a.State != protocol.Other {
			t.Errorf("the second request: got %v, %v, want other", a.State, err)
		}
	})
}

func TestDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := memory.New()
		f := protocoltest.Wrap(node)
		f.Delay(100*time.Millisecond, 200*time.Millisecond)
		start := time.Now()
		go func() {
			time.Sleep(100*time.Millisecond - 1)
			if len(node.Keys()) != 0 {
				t.Error("the request arrived too early")
			}
			time.Sleep(2 * time.Nanosecond)
			if len(node.Keys()) != 1 {
				t.Error("the request has not arrived")
			}
		}()
		a, err := f.Ask(context.Background(), acquire)
		if err != nil || a.State != protocol.Yes || time.Since(start) != 300*time.Millisecond {
			t.Errorf("got %v, %v after %v", a.State, err, time.Since(start))
		}
	})
}
