package round_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// Locks with WithFence work even if a minority of the nodes does not issue fencing tokens. The votes of these nodes do
// not count, but Unlock still deletes their keys.
func TestMinorityWithoutFencingTokens(t *testing.T) {
	locktest.RunEach(t, []int{3, 5}, func(w *locktest.World) {
		most := (len(w.Nodes) - 1) / 2
		r := risingTokens{World: w}
		l := altered(w, withoutSupport(func(i int) bool { return i < most }))
		m := l.NewMutex(locktest.Name, redlatch.WithFence())
		for range 5 {
			r.next(lockAndUnlock(w, m))
		}
		w.WantNoKeys()
		w.Faulty[most].Refuse(locktest.ErrDown)
		w.WantErr(m.TryLock(w.Context()), redlatch.ErrNoQuorum, locktest.ErrDown)
		synctest.Wait()
		w.WantNoKeys()
	})
}

// If a node does not issue fencing tokens, it cannot confirm a token either, even if it extends the lock.
func TestNodeWithoutFencingTokensConfirmsNone(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		setCounter(w, 0, tokenAhead(10))
		setCounter(w, 1, tokenAhead(0))
		l := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
			switch {
			case i == 2: // answers last, and issues no tokens
				time.Sleep(10 * time.Millisecond)
				return withoutSupport(func(int) bool { return true })(i, req, ask)
			case i == 1 && req.Op == protocol.Extend:
				time.Sleep(20 * time.Millisecond)
				return protocol.Answer{}, errRefused
			}
			return ask()
		})
		w.WantErr(l.NewMutex(locktest.Name, redlatch.WithFence()).TryLock(w.Context()), redlatch.ErrNoQuorum, errRefused)
	})
}

// Some nodes support neither fencing tokens nor the restart guard. If a lock requires one of these features, and too
// many nodes lack it, Lock fails, and the error contains the remedy. Lock then leaves no keys and no places in wait
// queues. Other locks work.
func TestMajorityWithoutSupport(t *testing.T) {
	for what, option := range map[string]redlatch.Option{
		"leave out WithFence":        redlatch.WithFence(),
		"leave out WithRestartGuard": redlatch.WithRestartGuard(locktest.Expiry),
	} {
		locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
			enough := (len(w.Nodes) + 1) / 2
			l := altered(w, withoutSupport(func(i int) bool { return i < enough }))
			for _, tries := range []int{1, 2, 6} {
				m := l.NewMutex(locktest.Name, option, locktest.WithTries(tries))
				err := m.Lock(w.Context())
				w.WantErr(err, redlatch.ErrNoQuorum)
				if n := strings.Count(err.Error(), what); n == 0 {
					w.Errorf("the error does not contain %q: %v", what, err)
				}
				var node *redlatch.NodeError
				if !errors.As(err, &node) || node.Node >= enough {
					w.Errorf("the error names %v, want a node without support", node)
				}
				if m.Value() != "" {
					w.Errorf("the mutex has the value %q, want none", m.Value())
				}
				time.Sleep(time.Second)
				w.WantNoKeys()
				w.WantNoQueues()
			}
			m := l.NewMutex(locktest.Name)
			w.Must(m.Lock(w.Context()))
			w.Must(m.Unlock(w.Context()))
		})
	}
}

// A client waits for a lock with a fencing token, but the nodes do not issue tokens. Other clients can still acquire
// the lock without a token.
func TestWaitingWithoutSupportBlocksNoClient(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		l := altered(w, withoutSupport(func(int) bool { return true }))
		waiter := w.StartLock(l.NewMutex(locktest.Name, redlatch.WithFence(), redlatch.WithMaxWait(5*time.Second)))
		for range 5 {
			m := w.NewProcess().NewMutex(locktest.Name)
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			w.Must(m.Lock(ctx))
			w.Must(m.Unlock(w.Context()))
			cancel()
		}
		<-waiter.Done
		w.WantErr(waiter.Err, redlatch.ErrNoQuorum)
		time.Sleep(time.Second)
		w.WantNoKeys()
		w.WantNoQueues()
	})
}

// If a node has set the key, but its vote does not count, the client releases the key. One release is enough, because
// the node has answered the acquire.
func TestKeyWithoutVoteIsReleasedOnce(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		l := altered(w, withoutSupport(func(int) bool { return true }))
		w.WantErr(l.NewMutex(locktest.Name, redlatch.WithFence()).TryLock(w.Context()), redlatch.ErrNoQuorum)
		time.Sleep(5 * time.Second)
		for i := range w.Nodes {
			if got := w.TakeSent(i); len(got) != 2 || got[1] != protocol.Release {
				w.Errorf("node %d received %v, want an acquire and a release", i, got)
			}
		}
	})
}
