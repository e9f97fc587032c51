package faults

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

var errTwoHolders = errors.New("the function has begun while the first holder was at work")

// A rivalry is a lock whose key is about to vanish, while its first holder is at work.
type rivalry struct {
	name    string
	options []redlatch.Option // the options of the second client
	first   *redlatch.Held
	want    error      // nil or errTwoHolders
	result  chan error // receives the result of the second client
}

// newRivalry acquires the lock for the first holder. That holder skips the start delay and the restart guard, because
// they make no difference once its work has begun.
func newRivalry(t *testing.T, l *redlatch.Locker, name string, expiry time.Duration, protection ...redlatch.Option) *rivalry {
	t.Helper()
	first, err := l.Hold(t.Context(), name, redlatch.WithExpiry(expiry))
	suite.Must(t, err)
	options := append([]redlatch.Option{redlatch.WithExpiry(expiry)}, protection...)
	return &rivalry{name: name, options: options, first: first, result: make(chan error, 1)}
}

// unprotectedRivalry returns a lock that gets two holders, which proves that the fault loses locks. The first holder
// does not renew the lock during the test, and therefore cannot notice the loss.
func unprotectedRivalry(t *testing.T, l *redlatch.Locker, name string) *rivalry {
	t.Helper()
	r := newRivalry(t, l, name, time.Hour)
	r.want = errTwoHolders
	return r
}

// contend starts the second client. The client uses Lead, which tries again if a busy machine makes it lose the lock.
func (r *rivalry) contend(t *testing.T, l *redlatch.Locker) {
	work := func(context.Context) error {
		if r.first.Context().Err() == nil {
			return errTwoHolders
		}
		return nil
	}
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), 3*suite.Timeout)
		defer cancel()
		r.result <- l.Lead(ctx, r.name, work, r.options...)
	}()
}

// judge waits until the function of the second client has run, and checks whether the first holder had stopped.
func (r *rivalry) judge(t *testing.T) {
	t.Helper()
	if err := <-r.result; !errors.Is(err, r.want) {
		t.Errorf("%s: got %v, want %v", r.name, err, r.want)
	}
}

// abandoningLocker closes l when the test ends, without waiting for pending releases.
func abandoningLocker(t *testing.T, l *redlatch.Locker) *redlatch.Locker {
	t.Cleanup(func() {
		ctx, _ := suite.CancelledContext()
		l.Close(ctx)
	})
	return l
}

// The start delay prevents a second holder after FLUSHDB, even if the Redis user may run neither INFO nor TIME.
func TestStartDelayWithoutInfoAndTime(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		const expiry, delay = 3 * time.Second, 5 * time.Second
		s := g.Nodes(t, 1)[0]
		admin.SetUserInGuide(t, s)
		admin.SetUser(t, s, "locks", "-info", "-time")
		seconds := app.PoolsOfUser(t, []string{s.Addr()}, "")
		rivalries := make(map[*rivalry]*redlatch.Locker)
		for driver, p := range app.PoolsOfUser(t, []string{s.Addr()}, "") {
			first := abandoningLocker(t, redlatch.New(p))
			second := abandoningLocker(t, redlatch.New(seconds[driver]))
			rivalries[unprotectedRivalry(t, first, "nightly-unprotected, "+driver)] = second
			rivalries[newRivalry(t, first, "nightly-delay, "+driver, expiry, redlatch.WithStartDelay(delay))] = second
		}
		admin.Do(t, s, "FLUSHDB")
		for r, second := range rivalries {
			r.contend(t, second)
		}
		for r := range rivalries {
			r.judge(t)
		}
	})
}
