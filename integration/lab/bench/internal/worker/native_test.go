package worker

import (
	"context"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

func openNative(t *testing.T, library peer.Library) (peer.Do, *miniredis.Miniredis) {
	t.Helper()
	server := miniredis.RunT(t)
	w := new(Worker)
	if err := w.OpenNative(server.Addr(), nil); err != nil {
		t.Fatal(err)
	}
	return w.peers[library.On(peer.GoRedis)], server
}

func TestNativeCallsHoldTheirLockDuringTheWork(t *testing.T) {
	for _, library := range []peer.Library{peer.Default, Unguarded, Mutex, peer.Redsync} {
		do, server := openNative(t, library)
		held := false
		err := call(do, "name", func(context.Context) error {
			held = server.Exists("name")
			return nil
		})
		if err != nil || !held {
			t.Errorf("%s: got %v, held %t, want the work under the lock", library, err, held)
		}
		if keys := server.Keys(); len(keys) > 0 {
			t.Errorf("%s: got the keys %q, want none", library, keys)
		}
	}
}

func TestEachJobRunsAndLeavesAKey(t *testing.T) {
	const calls = 3
	for _, library := range []peer.Library{Once, RedsyncJob} {
		do, server := openNative(t, library)
		runs := 0
		for range calls {
			err := call(do, "name", func(context.Context) error {
				runs++
				return nil
			})
			if err != nil {
				t.Fatalf("%s: %v", library, err)
			}
		}
		server.FastForward(peer.Expiry + time.Second)
		if keys := server.Keys(); runs != calls || len(keys) != calls {
			t.Errorf("%s: got %d runs and the keys %q, want %d of each", library, runs, keys, calls)
		}
	}
}
