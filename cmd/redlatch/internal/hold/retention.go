//go:build unix

package hold

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/config"
	"github.com/redlatch/redlatch/internal/private"
)

// A retention records the success of a command whose lock was lost afterwards, so that no other host repeats the command. It
// acquires the lock again only to retain it. No work runs under that lock, so it needs no protection after a restart.
type retention struct {
	released atomic.Bool // the run has released its own key, so a taken lock belongs to another client
	result   chan error  // receives one value
}

// retentionTry is how long one try of a retention waits for the lock.
const retentionTry = time.Second

// beginRetention starts a retention in the background, unless the run has one or needs none.
func (r *run) beginRetention() {
	succeeded := r.finished && r.job.Status().ExitStatus() == 0 && !(r.Once > 0 && r.stopped)
	covered := max(time.Until(r.retainUntil), 0)
	rest := max(covered, min(r.Once, config.MaxAfterJob))
	if r.retention != nil || !succeeded || rest <= 0 {
		return
	}
	t := &retention{result: make(chan error, 1)}
	r.retention = t
	until := time.Now().Add(rest)
	go func() { t.result <- t.retain(r.Config, until, rest-covered) }()
}

// retain keeps the lock of c taken until the given time, of which the tail is only for the standbys. In an outage, it tries for
// one expiry.
func (t *retention) retain(c Config, until time.Time, tail time.Duration) error {
	withTail := func(m private.Mutex) { m.Terms().Tail = tail }
	ctx, end := context.Background(), time.Now().Add(c.Expiry)
	locker := c.Servers.Locker() // the Locker of the run would wait for the release of the lost lock
	defer servers.CloseLocker(ctx, locker, closeTimeout)
	for {
		released, next := t.released.Load(), time.Now().Add(retentionTry)
		rest := max(0, time.Until(until)).Truncate(time.Millisecond) // WithMinHold rejects less than a millisecond
		held, err := locker.Hold(ctx, c.Name, redlatch.WithMinHold(rest), withTail, redlatch.WithRestartGuard(0),
			redlatch.WithExpiry(c.Expiry), redlatch.WithPermits(max(c.Permits, 1)), redlatch.WithMaxWait(retentionTry))
		switch {
		case err == nil:
			return held.Release()
		case released && errors.Is(err, redlatch.ErrTaken), errors.Is(err, redlatch.ErrConfig), time.Now().After(end):
			return err
		}
		time.Sleep(time.Until(next))
	}
}

// awaitRetention waits for the end of the run's retention, if there is one, or for a signal. Call it after the release.
func (r *run) awaitRetention() {
	if r.retention == nil {
		return
	}
	r.retention.released.Store(true)
	const warning = "warning: the command has succeeded, but another host might repeat it: "
	select {
	case err := <-r.retention.result:
		if err != nil {
			r.printf(warning+"%v", r.Servers.Explain(err))
		}
	case <-r.signals:
		r.printf(warning + "a signal has ended the wait for the servers")
	}
}
