package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

const cartKey = "cart:7"

// A cartNode has a key with the name cartKey. As in Redis, only a script learns more than that the key exists.
type cartNode struct {
	*memory.Node
	ttl time.Duration
	err error
}

func (n cartNode) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	switch {
	case req.Name != cartKey || req.Op != protocol.Acquire:
		return n.Node.Ask(ctx, req)
	case !req.Explain && !req.Wait:
		return protocol.Answer{State: protocol.Other}, nil
	case n.err != nil:
		return protocol.Answer{}, n.err
	}
	return protocol.Answer{State: protocol.Other, TTL: n.ttl, Place: 1, Owner: "three apples"}, nil
}

// cartLocker returns a Locker with one node for each of the given times to live.
func cartLocker(ttls ...time.Duration) *redlatch.Locker {
	var nodes []pool.Pool
	for _, ttl := range ttls {
		nodes = append(nodes, cartNode{Node: memory.New(), ttl: ttl})
	}
	return redlatch.New(nodes...)
}

// waitForCart returns the error of a call that has a deadline, and the errors of its Waiting events.
func waitForCart(l *redlatch.Locker, options ...redlatch.Option) (waiting []error, err error) {
	defer time.Sleep(time.Hour) // lets the subscriptions end
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second+time.Microsecond)
	defer cancel()
	l = l.With(redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		if e.Kind == redlatch.Waiting {
			waiting = append(waiting, e.Err)
		}
	}))
	_, err = l.Hold(ctx, cartKey, options...)
	return waiting, err
}

// wantCartTaken checks that err matches ErrConfig if it must name the cause, and otherwise ErrTaken.
func wantCartTaken(t *testing.T, err error, cause string, named bool) {
	t.Helper()
	text := fmt.Sprint(err)
	if errors.Is(err, redlatch.ErrConfig) != named || errors.Is(err, redlatch.ErrTaken) == named {
		t.Errorf("got %v, want ErrConfig instead of ErrTaken: %t", err, named)
	}
	if errors.Is(err, redlatch.ErrNoQuorum) || strings.Contains(text, "apples") {
		t.Errorf("got %v, want neither ErrNoQuorum nor the data", err)
	}
	if strings.Contains(text, cause) != named {
		t.Errorf("got %v, want %q in it: %t", err, cause, named)
	}
}

func TestKeyThatNeverExpiresIsNamed(t *testing.T) {
	const never = protocol.NoExpiry
	polling := redlatch.WithPolling(150 * time.Millisecond)
	for _, nodes := range []struct {
		ttls  []time.Duration
		named bool
	}{
		{[]time.Duration{never}, true},
		{[]time.Duration{never, never, never}, true},
		{[]time.Duration{time.Hour}, false},
		{[]time.Duration{never, time.Hour, time.Hour}, false}, // the holder's release frees a quorum
	} {
		for name, call := range map[string]struct {
			options []redlatch.Option
			queues  bool
		}{
			"deadline":             {nil, true},
			"maximum wait":         {[]redlatch.Option{redlatch.WithMaxWait(time.Second)}, true},
			"reader":               {[]redlatch.Option{redlatch.WithShared()}, true},
			"no wait":              {[]redlatch.Option{redlatch.WithNoWait()}, false},
			"polling with a limit": {[]redlatch.Option{polling, redlatch.WithMaxWait(time.Second)}, false},
		} {
			t.Run(fmt.Sprint(name, nodes.ttls), func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					waiting, err := waitForCart(cartLocker(nodes.ttls...), call.options...)
					wantCartTaken(t, err, "never expires", nodes.named)
					if call.queues {
						wantCartTaken(t, errors.Join(waiting...), "never expires", nodes.named)
					}
				})
			})
		}
	}
}

var errHash = &pool.ServerError{Message: "WRONGTYPE Operation against a key holding the wrong kind of value"}

func TestKeyOfAnotherTypeIsNamed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := redlatch.New(cartNode{Node: memory.New(), err: errHash})
		waiting, err := waitForCart(l)
		wantCartTaken(t, errors.Join(waiting...), "other data", true)
		wantCartTaken(t, err, "other data", true)
		for _, limit := range []time.Duration{0, time.Second} {
			_, err = waitForCart(l, redlatch.WithMaxWait(limit))
			wantCartTaken(t, err, "other data", true)
		}
	})
}

// The other servers are a quorum when they return.
func TestDataOnAMinorityIsAnOutage(t *testing.T) {
	locktest.Run(t, 2, func(w *locktest.World) {
		w.Faulty[0].Refuse(locktest.ErrDown)
		w.Faulty[1].Refuse(locktest.ErrDown)
		l := redlatch.New(cartNode{Node: memory.New(), err: errHash}, w.Faulty[0], w.Faulty[1])
		if err := l.NewMutex(cartKey).TryLock(w.Context()); !errors.Is(err, redlatch.ErrNoQuorum) || errors.Is(err, redlatch.ErrConfig) {
			w.Errorf("got %v, want only ErrNoQuorum", err)
		}
	})
}

func TestCallsWaitForADataKey(t *testing.T) {
	const limit = time.Minute
	for name, call := range map[string]func(context.Context, *redlatch.Locker) error{
		"Do": func(ctx context.Context, l *redlatch.Locker) error { return l.Do(ctx, cartKey, noWork) },
		"DoAll": func(ctx context.Context, l *redlatch.Locker) error {
			return l.DoAll(ctx, []string{"a", cartKey}, noWork)
		},
		"Lead": func(ctx context.Context, l *redlatch.Locker) error {
			return l.Lead(ctx, cartKey, noWork, redlatch.WithMaxWait(limit))
		},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				start := time.Now()
				err := call(w.Context(), cartLocker(protocol.NoExpiry).With(redlatch.WithMaxWait(limit)))
				wantCartTaken(t, err, "never expires", true)
				if took := time.Since(start); took < limit {
					w.Errorf("the call has given up after %v, want %v", took, limit)
				}
			})
		})
	}
}

// A brieflyTakenNode refuses only the plain SET with which a call begins.
type brieflyTakenNode struct {
	*memory.Node
	afterRefusal func()
}

func (n *brieflyTakenNode) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if req.Op != protocol.Acquire || req.Wait {
		return n.Node.Ask(ctx, req)
	}
	n.afterRefusal()
	return protocol.Answer{State: protocol.Other}, nil
}

// The Waiting event waits for the answer to the second request. It also comes if that request wins, or is never sent.
func TestShortestWaitIsReported(t *testing.T) {
	for _, end := range []redlatch.EventKind{redlatch.Acquired, redlatch.AcquireFailed} {
		bubble.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Hour) // lets the subscription end
			node := &brieflyTakenNode{Node: memory.New()}
			l := redlatch.New(node)
			node.afterRefusal = func() {
				if end == redlatch.AcquireFailed {
					go l.Close(t.Context())
					synctest.Wait()
				}
			}
			var got []redlatch.EventKind
			hook := func(_ context.Context, e redlatch.Event) { got = append(got, e.Kind) }
			l.NewMutex(cartKey, locktest.Unrenewed, redlatch.WithHooks(hook)).Lock(t.Context())
			if want := []redlatch.EventKind{redlatch.Waiting, end}; !slices.Equal(got, want) {
				t.Errorf("got the events %v, want %v", got, want)
			}
		})
	}
}
