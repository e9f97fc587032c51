package behavior_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// holdEach holds so many locks, each through a Locker of its own.
func holdEach(w *locktest.World, locks int) (all []*redlatch.Held) {
	for i := range locks {
		held, err := redlatch.New(w.Pools(0)...).Hold(w.Context(), fmt.Sprint("lock ", i))
		w.Must(err)
		all = append(all, held)
	}
	return all
}

func TestHeartbeatDoesNotGrowWithTheLocks(t *testing.T) {
	for _, locks := range []int{1, 300} {
		locktest.Run(t, 1, func(w *locktest.World) {
			all := holdEach(w, locks)
			w.TakeSent(0)
			time.Sleep(2 * time.Second) // before the first renewal
			if sent := w.TakeSent(0); len(sent) != 8 {
				w.Errorf("with %d locks: got %d requests in 2s, want 8", locks, len(sent))
			}
			for _, held := range all {
				w.Must(held.Release())
			}
			w.TakeSent(0)
			time.Sleep(time.Minute)
			if sent := w.TakeSent(0); sent != nil {
				w.Errorf("got %v without a lock", sent)
			}
		})
	}
}

func TestOneBeatDefendsAllLocks(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		all := holdEach(w, 300)
		w.LoseData(w.Nodes)
		time.Sleep(defended)
		if got := len(w.Nodes[0].Keys()); got != len(all) {
			w.Errorf("got %d stand-ins, want %d", got, len(all))
		}
		for _, held := range all {
			w.WantErr(held.Release(), redlatch.ErrLost)
		}
	})
}

func TestShortLocksHaveNoHeartbeat(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const locks = 50
		for i := range locks { // the client holds a lock all the time
			go w.Locker.Do(w.Context(), fmt.Sprint("lock ", i), func(context.Context) error {
				time.Sleep(locktest.Beat - time.Millisecond)
				return nil
			})
			time.Sleep(locktest.Beat / 3)
		}
		time.Sleep(time.Minute)
		if sent := w.TakeSent(0); len(sent) != 2*locks {
			w.Errorf("got %d requests, want %d", len(sent), 2*locks)
		}
	})
}

func TestWhatALeaderSends(t *testing.T) {
	for _, test := range []struct {
		name   string
		option redlatch.Option
		tells  bool
		beats  int
	}{
		{"by default", redlatch.WithPrefix(""), true, 32},
		{"with polling", redlatch.WithPolling(time.Second), true, 32},
		{"without protection", locktest.NoPause, true, 0},
		{"on a server that tells nothing", redlatch.WithPrefix(""), false, 0},
	} {
		locktest.Run(t, 1, func(w *locktest.World) {
			locker := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
				if !test.tells {
					req.Look = ""
				}
				return w.Faulty[0].Ask(ctx, req)
			}))
			w.Must(locker.Lead(w.Context(), locktest.Name, func(context.Context) error {
				time.Sleep(locktest.Expiry + time.Millisecond)
				return nil
			}, test.option))
			sent := make(map[protocol.Op]int)
			for _, op := range w.TakeSent(0) {
				sent[op]++
			}
			if sent[protocol.Extend] != 3 || sent[protocol.Check] != test.beats {
				w.Errorf("%s: got %v in one expiry, want 3 renewals and %d beats", test.name, sent, test.beats)
			}
		})
	}
}

func TestLoneLeaderNoticesAFlush(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		ctx, stop := context.WithCancel(w.Context())
		defer stop()
		w.Locker.Lead(ctx, locktest.Name, func(ctx context.Context) error {
			defer stop()
			time.Sleep(locktest.Expiry + time.Millisecond)
			w.Evict(w.All()...)
			w.WantWithin(locktest.Beat, func() { <-ctx.Done() })
			w.WantEnded(ctx, redlatch.ErrLost)
			return nil
		})
		w.WantNoKeys()
	})
}

func TestHeartbeatEndsWithTheClient(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		all := holdEach(w, 3)
		w.Faulty[0].Refuse(protocol.NotSent(pool.ErrClientClosed))
		for _, held := range all {
			<-held.Context().Done()
		}
		w.TakeSent(0)
		time.Sleep(time.Minute)
		if sent := w.TakeSent(0); sent != nil {
			w.Errorf("a closed client has received %v", sent)
		}
	})
}

func TestBeatsDoNotPileUpOnASilentServer(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		all := holdEach(w, 100)
		w.Faulty[0].Hang()
		time.Sleep(time.Minute) // the locks are lost, but their work goes on
		w.TakeSent(0)
		time.Sleep(time.Minute)
		if sent, healthy := len(w.TakeSent(0)), int(time.Minute/locktest.Beat); sent > healthy {
			w.Errorf("got %d requests in a minute, want at most %d", sent, healthy)
		}
		w.Faulty[0].Resume()
		for _, held := range all {
			w.WantErr(held.Release(), redlatch.ErrLost)
		}
	})
}
