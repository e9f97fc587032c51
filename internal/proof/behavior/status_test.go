package behavior_test

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// wantStatus checks the state and the owner of the World's lock, and returns its status.
func wantStatus(w *locktest.World, l *redlatch.Locker, state redlatch.State, owner string) redlatch.Status {
	w.Helper()
	synctest.Wait()
	s, err := l.Status(w.Context(), locktest.Name)
	if err != nil || s.Name != locktest.Name || s.State != state || s.Owner != owner {
		w.Errorf("got %+v and %v, want %s by %q", s, err, state, owner)
	}
	return s
}

// store sets a key on the given nodes.
func store(w *locktest.World, key, value string, ttl time.Duration, nodes ...int) {
	w.Helper()
	for _, i := range nodes {
		if a, err := w.Nodes[i].Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: key, Value: value, Expiry: ttl}); a.State != protocol.Yes {
			w.Fatalf("cannot set %q on node %d: got %v, %v", key, i, a.State, err)
		}
	}
}

func TestStatusFollowsALock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		wantStatus(w, w.Locker, redlatch.StateFree, "")
		m := w.Lock()
		time.Sleep(time.Second)
		if s := wantStatus(w, w.Locker, redlatch.StateHeld, owner.Process()); s.TTL != locktest.Expiry-time.Second || s.Waiting != 0 {
			w.Errorf("got %+v, want a TTL of 7s and no waiting client", s)
		}
		next := w.NewProcess().NewMutex(locktest.Name, redlatch.WithOwner("next"))
		w.StartLock(next)
		time.Sleep(time.Second)
		if s := wantStatus(w, w.Locker, redlatch.StateHeld, owner.Process()); s.Waiting != 1 {
			w.Errorf("got %+v, want one waiting client", s)
		}
		w.Must(m.Unlock(w.Context()))
		wantStatus(w, w.Locker, redlatch.StateHeld, "next")
		w.Must(next.Unlock(w.Context()))
		w.Must(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error { return nil }, redlatch.WithMinHold(time.Minute)))
		wantStatus(w, w.Locker, redlatch.StateRetained, "")
	})
}

func TestStatusReportsTheOwnerByteForByte(t *testing.T) {
	for _, text := range []string{
		"", "10.0.0.7:8080", "https://a/b?c=d/", "a/retained", "\x00\xff\n", "=", "web/123", "averylonghostnamethatis",
		"MixedCaseHost1/4711", string(make([]byte, 5000)),
	} {
		locktest.Run(t, 1, func(w *locktest.World) {
			w.Lock(redlatch.WithOwner(text))
			wantStatus(w, w.Locker, redlatch.StateHeld, text)
		})
	}
}

func TestStatusShowsNoDataAsOwner(t *testing.T) {
	values := []string{
		"secret", "Pf2iQm3kUuOe1mYxZ5xGwA==", "secret/and this is not base64 =", "secret/AAAAAAAAAAAAAAAAAAAAAAB=",
		"a long text of the user that ends with =/retained",
	}
	for i := range 1000 {
		token := sha256.Sum256(fmt.Append(nil, i))
		values = append(values, base64.StdEncoding.EncodeToString(token[:]))
	}
	locktest.Run(t, 1, func(w *locktest.World) {
		for _, value := range values {
			w.Nodes[0].Clear()
			store(w, locktest.Name, value, time.Minute, 0)
			wantStatus(w, w.Locker, redlatch.StateHeld, "")
		}
	})
}

func TestStatusNeedsAQuorum(t *testing.T) {
	value := owner.NewSource("a").Next()
	locktest.Run(t, 3, func(w *locktest.World) {
		_, joint, _ := w.Upgrade()
		store(w, locktest.Name, value, time.Minute, 1)
		wantStatus(w, w.Locker, redlatch.StateFree, "")
		store(w, locktest.Name, value, time.Hour, 2)
		if s := wantStatus(w, w.Locker, redlatch.StateHeld, "a"); s.TTL != time.Minute {
			w.Errorf("got a TTL of %v, want the minute for which a quorum has the key", s.TTL)
		}
		wantStatus(w, joint, redlatch.StateHeld, "a")
		w.Faulty[2].Refuse(io.EOF)
		wantStatus(w, w.Locker, redlatch.StateUndecided, "")
		store(w, locktest.Name, value, time.Minute, 0)
		wantStatus(w, joint, redlatch.StateHeld, "a")
		w.Faulty[1].Refuse(io.EOF)
		s, err := w.Locker.Status(w.Context(), locktest.Name)
		w.WantErr(err, redlatch.ErrNoQuorum, io.EOF)
		if s.State != redlatch.StateUnknown || errors.Is(err, redlatch.ErrConfig) {
			w.Errorf("got %+v and %v, want an unknown state and no ErrConfig", s, err)
		}
	})
}

func TestStatusWaitsOnlyForServersThatItNeeds(t *testing.T) {
	for _, run := range locktest.Drivers {
		run(t, 3, func(w *locktest.World) {
			w.Lock(redlatch.WithOwner("a"), redlatch.WithExpiry(time.Hour))
			synctest.Wait()
			w.Faulty[0].Hang()
			w.WantDuration(0, func() { wantStatus(w, w.Locker, redlatch.StateHeld, "a") })
			w.Faulty[1].Delay(0, 2*time.Second)
			w.WantDuration(2*time.Second, func() { wantStatus(w, w.Locker, redlatch.StateHeld, "a") })
			w.Faulty[1].Hang()
			for want, l := range map[time.Duration]*redlatch.Locker{locktest.Patience: w.Locker, time.Second: w.Locker.With(redlatch.WithNodeTimeout(time.Second))} {
				w.WantDuration(want, func() {
					_, err := l.Status(w.Context(), locktest.Name)
					w.WantErr(err, redlatch.ErrNoQuorum, pool.ErrNoAnswer)
				})
			}
		})
	}
}

// The servers that answer disagree. A hung server costs the first call a node timeout, and the next call nothing.
func TestStatusDoesNotLetAHungMinorityDecide(t *testing.T) {
	for _, run := range locktest.Drivers {
		for _, n := range []int{3, 5} {
			run(t, n, func(w *locktest.World) {
				store(w, locktest.Name, "a", time.Hour, 0)
				for _, f := range w.Faulty[n/2+1:] {
					f.Hang()
				}
				w.WantDuration(locktest.NodeTimeout, func() { wantStatus(w, w.Locker, redlatch.StateUndecided, "") })
				w.WantDuration(0, func() { wantStatus(w, w.Locker, redlatch.StateUndecided, "") })
			})
		}
	}
}

func TestStatusDescribesPermitZeroAlone(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		store(w, protocol.PermitKey(locktest.Name, 1), "a", time.Hour, 0)
		wantStatus(w, w.Locker, redlatch.StateFree, "")
		w.Lock(redlatch.WithPermits(2), redlatch.WithOwner("b"))
		wantStatus(w, w.Locker, redlatch.StateHeld, "b")
	})
}

func TestStatusLetsADistantServerDecide(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		store(w, locktest.Name, "a", time.Hour, 1, 2)
		for _, delay := range []time.Duration{300 * time.Millisecond, 500 * time.Millisecond, 900 * time.Millisecond} {
			w.Faulty[2].Delay(0, delay)
			w.WantDuration(delay, func() { wantStatus(w, w.Locker, redlatch.StateHeld, "") })
		}
	})
}

func TestStatusAndListSurviveDeadConnections(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Lock(redlatch.WithOwner("a"))
		w.Faulty[0].LoseReplies(2)
		wantStatus(w, w.Locker, redlatch.StateHeld, "a")
		w.Faulty[0].LoseReplies(2)
		wantList(w, w.Locker, "", "the lock held a")
	})
}

func TestReservationIsNoHolder(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m, frozen := w.Lock(), w.NewProcess()
		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		defer frozen.Crash()
		w.StartLockContext(ctx, frozen.NewMutex(locktest.Name, redlatch.WithOwner("frozen")))
		time.Sleep(time.Second)
		for _, f := range frozen.Links {
			f.Delay(time.Minute, 0)
		}
		w.Must(m.Unlock(w.Context()))
		if synctest.Wait(); len(w.Nodes[0].Keys()) != 1 {
			w.Fatal("the lock is not reserved")
		}
		w.WantDuration(300*time.Millisecond, func() { wantStatus(w, w.Locker, redlatch.StateFree, "") })
	})
}

func TestShortLockThatIsRenewedIsHeld(t *testing.T) {
	for _, expiry := range []time.Duration{30 * time.Millisecond, 60 * time.Millisecond, 300 * time.Millisecond} {
		locktest.Run(t, 3, func(w *locktest.World) {
			w.Must(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error {
				wantStatus(w, w.Locker, redlatch.StateHeld, "a")
				return nil
			}, redlatch.WithExpiry(expiry), redlatch.WithOwner("a")))
		})
	}
}

// A restless node reports another reservation in each answer.
type restless struct {
	*memory.Node
	reads atomic.Int32
}

func (r *restless) Read(context.Context, protocol.Request) (protocol.Entry, error) {
	return protocol.Entry{Held: true, Value: owner.NewSource(fmt.Sprint(r.reads.Add(1))).Next(), TTL: 100 * time.Millisecond}, nil
}

func TestEndlessReservationsAreUndecided(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.WantDuration(300*time.Millisecond, func() { wantStatus(w, redlatch.New(&restless{Node: w.Nodes[0]}), redlatch.StateUndecided, "") })
	})
}

// observers contains Status, Watch and List as functions that return their first result.
var observers = map[string]func(ctx context.Context, l *redlatch.Locker) (redlatch.Status, error){
	"Status": func(ctx context.Context, l *redlatch.Locker) (redlatch.Status, error) {
		return l.Status(ctx, locktest.Name)
	},
	"Watch": func(ctx context.Context, l *redlatch.Locker) (redlatch.Status, error) {
		for s, err := range l.Watch(ctx, locktest.Name) {
			return s, err
		}
		return redlatch.Status{}, ctx.Err()
	},
	"List": func(ctx context.Context, l *redlatch.Locker) (redlatch.Status, error) {
		for s, err := range l.List(ctx, "") {
			return s, err
		}
		return redlatch.Status{}, nil
	},
}

func TestObserversBehaveLikeOtherCalls(t *testing.T) {
	for name, observe := range observers {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				want := func(ctx context.Context, l *redlatch.Locker, d time.Duration, target error) {
					w.Helper()
					w.WantDuration(d, func() {
						_, err := observe(ctx, l)
						w.WantErr(err, target)
					})
				}
				prefixed := w.Locker.With(redlatch.WithPrefix("billing:"))
				w.Must(prefixed.NewMutex(locktest.Name, redlatch.WithOwner("a")).Lock(w.Context()))
				store(w, "a lock without the prefix", "b", time.Hour, 0)
				var none context.Context
				if s, err := observe(none, prefixed); err != nil || s.Name != locktest.Name || s.Owner != "a" {
					w.Errorf("with a prefix and a nil context: got %+v and %v", s, err)
				}
				plain := locktest.PoolFunc(w.Nodes[0].Ask)
				want(w.Context(), redlatch.New(plain), 0, redlatch.ErrConfig)
				want(w.Context(), redlatch.New(protocoltest.Wrap(plain)), 0, redlatch.ErrConfig)

				w.Faulty[0].Hang()
				want(w.Context(), redlatch.New(), 0, redlatch.ErrConfig)
				want(w.Context(), w.Locker.With(redlatch.WithExpiry(0)), 0, redlatch.ErrConfig)
				ctx, cancel := context.WithTimeout(w.Context(), time.Second)
				defer cancel()
				want(ctx, w.Locker, time.Second, context.DeadlineExceeded)
				want(ctx, w.Locker, 0, context.DeadlineExceeded)
				time.AfterFunc(time.Second, func() { w.Locker.Close(context.Background()) })
				want(w.Context(), w.Locker, time.Second, redlatch.ErrClosed)
				want(w.Context(), w.Locker, 0, redlatch.ErrClosed)
			})
		})
	}
}

func TestPermitsAppearOnlyInList(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		l := w.Locker.With(redlatch.WithPermits(2), redlatch.WithOwner("a"))
		for range 2 {
			held, err := l.Hold(w.Context(), "job")
			if err != nil {
				w.Fatal(err)
			}
			defer held.Release()
		}
		wantList(w, l, "", "job held a", "job:redlatch:{job}:permit:1 held a")
		for _, name := range []string{"Status", "Watch"} {
			_, err := observers[name](w.Context(), l)
			w.WantErr(err, redlatch.ErrConfig)
		}
	})
}

func TestStatusRejectsHelperKeys(t *testing.T) {
	_, err := redlatch.New(memory.New()).Status(t.Context(), "{redlatch}:guard")
	if !errors.Is(err, redlatch.ErrConfig) {
		t.Errorf("got %v, want ErrConfig", err)
	}
}
