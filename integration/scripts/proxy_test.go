package scripts

import (
	"context"
	"errors"
	"regexp"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A checkingProxy reads each script, and rejects the script unless each command has a literal name, and names its key as
// KEYS[n]. It does not matter whether the script would run that command.
type checkingProxy struct{ protocol.Commander }

var (
	anyCommand   = regexp.MustCompile(`redis\.p?call[(,].{0,30}`)
	plainCommand = regexp.MustCompile(`^redis\.p?call\(('\w+', KEYS\[\d\]|'PING'|'TIME'|'PUBLISH')`)
)

func (p checkingProxy) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	for _, command := range anyCommand.FindAllString(scriptText(args), -1) {
		if !plainCommand.MatchString(command) {
			return nil, false, &pool.ServerError{Message: "ERR bad lua script for redis cluster, use the KEYS array for each key"}
		}
	}
	return p.Commander.Do(ctx, timeout, args...)
}

// scriptText returns the text of the script that a command runs, or "".
func scriptText(args []any) string {
	switch args[0] {
	case "EVAL":
		return args[1].(string)
	case "EVALSHA":
		for _, s := range protocol.Scripts() {
			if args[1] == s.Hash {
				return s.Text
			}
		}
	}
	return ""
}

// behindProxy is like inVirtualTime, with a checkingProxy before the server.
func behindProxy(t *testing.T, test func(w *world)) {
	inVirtualTime(t, func(w *world) {
		w.node = protocol.NewRedis(checkingProxy{w.node.Commander()})
		test(w)
	})
}

func TestEachRequestBehindAProxy(t *testing.T) {
	behindProxy(t, func(w *world) {
		yes := protocol.Answer{State: protocol.Yes}
		w.wants(yes, waits("holder", ""))
		w.wants(taken(1500*ms, 0), again(waits("a", "in")))
		raise := request(protocol.Extend, "holder")
		raise.Fence = 7
		w.wants(yes, raise)
		w.wants(protocol.Answer{State: protocol.Yes, TTL: 1500 * ms}, seeks("holder", "", 2))
		w.wants(protocol.Answer{State: protocol.Other}, again(request(protocol.Release, "a")))
		rollCall := handOver("holder", "")
		rollCall.RollCall = true
		w.wants(yes, rollCall)
		w.wants(yes, waits("a", "in"))
		w.wants(protocol.Answer{State: protocol.Yes, Retained: true}, retains("a", time.Second))
		w.wantsKeys("k = kept, 1s")
	})
}

func TestReservedLockIsClaimedWithoutTheQueue(t *testing.T) {
	behindProxy(t, func(w *world) {
		own := waits("a", "")
		own.OwnKey = true
		w.wants(protocol.Answer{State: protocol.Other, TTL: ms, Place: protocol.Joined}, own)
		w.wantsKeys()

		w.Set("k", "a")
		w.SetTTL("k", protocol.Reservation)
		w.wants(protocol.Answer{State: protocol.Other, TTL: protocol.Reservation, Owner: "a"}, waits("b", ""))
		w.wants(protocol.Answer{State: protocol.Yes, Owner: "a"}, again(waits("a", "")))
		w.wantsKeys("k = a, 1.5s")
	})
}

func TestClientsTakeTurnsBehindAProxy(t *testing.T) {
	for name, option := range map[string]redlatch.Option{
		"a plain lock": redlatch.WithExpiry(time.Minute), "permits": redlatch.WithPermits(2), "a minimum hold": redlatch.WithMinHold(2 * time.Second),
	} {
		t.Run(name, func(t *testing.T) {
			behindProxy(t, func(w *world) {
				results := make(chan error)
				for range 4 {
					l := redlatch.New(w.node)
					defer l.Close(w.Context())
					go func() {
						results <- l.Do(w.Context(), "k", func(context.Context) error { time.Sleep(time.Second); return nil }, option)
					}()
				}
				for range 4 {
					if err := <-results; err != nil {
						w.Error(err)
					}
				}
			})
		})
	}
}

func TestFeaturesThatAProxyRejects(t *testing.T) {
	behindProxy(t, func(w *world) {
		l := redlatch.New(w.node)
		defer l.Close(w.Context())
		for name, option := range map[string]redlatch.Option{
			"tokens": redlatch.WithFence(), "readers": redlatch.WithShared(), "the guard": redlatch.WithRestartGuard(time.Minute),
		} {
			if _, err := l.Hold(w.Context(), "k", option); !errors.Is(err, redlatch.ErrConfig) {
				w.Errorf("%s: got %v, want ErrConfig", name, err)
			}
		}
		w.wantsKeys()
	})
}

func TestStatusBehindAProxy(t *testing.T) {
	behindProxy(t, func(w *world) {
		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
		want := protocol.Entry{Name: "k", Held: true, Value: "holder", TTL: 1500 * ms}
		if got, err := w.node.Read(w.Context(), request(protocol.Check, "read")); got != want || err != nil {
			w.Errorf("Read: got %+v, %v, want %+v", got, err, want)
		}
		if got, err := w.node.Record(w.Context(), 0, "k"); !got.Held || got.Owner != want.Value || got.TTL != want.TTL || err != nil {
			w.Errorf("Record: got %+v, %v, want %+v", got, err, want)
		}
		if got, err := w.node.ForceRelease(w.Context(), 0, "k", "holder", "operator", time.Second); got.State != protocol.Yes || err != nil {
			w.Errorf("ForceRelease: got %+v, %v, want yes", got, err)
		}
	})
}

// A dry run has the same result as the request that it stands for.
func TestDryRunBehindAProxy(t *testing.T) {
	behindProxy(t, func(w *world) {
		w.wantsDryRun("<nil>", request(protocol.Acquire, "a"))
		fenced := request(protocol.Acquire, "a")
		fenced.Fenced = true
		for _, req := range []protocol.Request{waits("a", ""), fenced} {
			if err := w.node.DryRun(w.Context(), req); !protocol.Forbidden(err) {
				w.Errorf("%+v: got %v, want the refusal of the proxy", req, err)
			}
		}
	})
}
