package status

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A hung server costs one timeout for all names. Slow servers have the whole timeout for each name.
func TestQueryAll(t *testing.T) {
	names := make([]string, 10*concurrentQueries)
	for i := range names {
		names[i] = strconv.Itoa(i)
	}
	for _, test := range []struct {
		delays [3]time.Duration
		owner  string
		took   time.Duration
	}{
		{[3]time.Duration{0, 0, time.Hour}, "a", servers.SpareTimeout},
		{[3]time.Duration{0, time.Hour, time.Hour}, "", servers.Patience(0)},
		{[3]time.Duration{time.Second, time.Second, time.Second}, "a", 10 * time.Second},
	} {
		c := threeServers(t)
		for i, s := range c.Servers {
			s.Pool = slowServer{owner: "a", delay: test.delays[i]}
		}
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			for i, l := range QueryAll(t.Context(), c, names) {
				if l.Name != names[i] || l.Owner != test.owner {
					t.Errorf("%v: got %s held by %q, want %s held by %q", test.delays, l.Name, l.Owner, names[i], test.owner)
				}
			}
			if took := time.Since(start); took != test.took {
				t.Errorf("%v: took %v, want %v", test.delays, took, test.took)
			}
		})
	}
}

// A pagedServer reports one lock on each of ten pages.
type pagedServer struct {
	protocol.Reader
	delay time.Duration
}

func (s pagedServer) Scan(ctx context.Context, req protocol.Request, page func([]protocol.Entry)) error {
	for i := range 10 {
		if err := (slowServer{delay: min(s.delay, req.Timeout)}).wait(ctx); err != nil {
			return err
		}
		if s.delay > req.Timeout {
			return protocol.NoAnswer(req.Timeout)
		}
		page([]protocol.Entry{{Name: strconv.Itoa(i), Held: true, Value: holder, TTL: time.Minute}})
	}
	return nil
}

// A scan can take longer than the timeout of one request.
func TestListWithSlowServers(t *testing.T) {
	for _, test := range []struct {
		delays [3]time.Duration
		rows   int
		took   time.Duration
	}{
		{[3]time.Duration{0, 0, time.Hour}, 10, servers.SpareTimeout},
		{[3]time.Duration{0, time.Hour, time.Hour}, 0, servers.Patience(0)},
		{[3]time.Duration{time.Second, time.Second, time.Hour}, 10, 10 * time.Second},
	} {
		c := threeServers(t)
		for i, s := range c.Servers {
			s.Pool = pagedServer{delay: test.delays[i]}
		}
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			l := List(t.Context(), c, PrefixOrPattern(""), func(int) {})
			if took := time.Since(start); len(l.Rows) != test.rows || l.Complete != (test.rows > 0) || l.Errors[2] == nil || took != test.took {
				t.Errorf("%v: got %+v after %v, want %d rows and an error after %v", test.delays, l, took, test.rows, test.took)
			}
		})
	}
}
