package status

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/survey"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// A slowServer answers after a delay. Its lock has the given owner, or is free.
type slowServer struct {
	pool.Pool
	owner string
	delay time.Duration
}

func (s slowServer) wait(ctx context.Context) error {
	if s.delay == 0 {
		return ctx.Err()
	}
	select {
	case <-time.After(s.delay):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s slowServer) Record(ctx context.Context, _ time.Duration, _ string) (protocol.Record, error) {
	return protocol.Record{Held: s.owner != "", Owner: s.owner}, s.wait(ctx)
}

func (s slowServer) ForceRelease(ctx context.Context, _ time.Duration, _, owner, _ string, _ time.Duration) (protocol.Answer, error) {
	if owner != s.owner {
		return protocol.Answer{State: protocol.Absent}, s.wait(ctx)
	}
	return protocol.Answer{State: protocol.Yes, TTL: time.Second}, s.wait(ctx)
}

// threeServers returns a configuration whose pools the caller must replace.
func threeServers(t *testing.T) *servers.Configuration {
	c, err := servers.New("a:1,b:1,c:1", servers.Access{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// Query and forceRelease wait longer for the third server only if its answer decides.
func TestThirdServerIsSlow(t *testing.T) {
	const delay = 2900 * time.Millisecond
	for _, test := range []struct {
		owners  [3]string
		verdict survey.Verdict
		took    time.Duration
	}{
		{[3]string{"a", "a", "a"}, Held, servers.SpareTimeout},
		{[3]string{"", "", "a"}, Free, servers.SpareTimeout},
		{[3]string{"a", "", "a"}, Held, delay},
	} {
		c := threeServers(t)
		for i, s := range c.Servers {
			s.Pool = slowServer{owner: test.owners[i], delay: time.Duration(i/2) * delay}
		}
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			if l := Query(t.Context(), c, "night"); l.Verdict != test.verdict || time.Since(start) != test.took {
				t.Errorf("%q: got %s after %v, want %s after %v", test.owners, l.Verdict, time.Since(start), test.verdict, test.took)
			}
			start = time.Now()
			_, err := forceRelease(t.Context(), c, Lock{Name: "night", Owner: "a"}, "b")
			if want := test.verdict == Held; (err == nil) != want || time.Since(start) != test.took {
				t.Errorf("%q: got %v after %v, want success %v after %v", test.owners, err, time.Since(start), want, test.took)
			}
		})
	}
}

func TestBreakWithHungMinority(t *testing.T) {
	c := threeServers(t)
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Hour) // lets the pending release end
		for i, s := range c.Servers {
			p := protocoltest.Wrap(memory.New())
			if _, err := p.Ask(t.Context(), protocol.Request{Op: protocol.Acquire, Name: "night", Value: "a", Expiry: time.Minute}); err != nil {
				t.Fatal(err)
			}
			if s.Pool = p; i == 0 {
				p.Hang()
			}
		}
		start := time.Now()
		if err := Break(t.Context(), c, Lock{Name: "night", Owner: "a"}, true); err != nil || time.Since(start) > servers.SpareTimeout {
			t.Errorf("got %v after %v, want nil within %v", err, time.Since(start), servers.SpareTimeout)
		}
	})
}
