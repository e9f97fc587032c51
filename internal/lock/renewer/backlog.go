package renewer

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/machine"
)

// awaitTurn waits until the client has a connection for the renewal, or ctx ends. The last argument is the time that
// the lock has left. After half of this time, the hooks receive an ExtendFailed event that names the remedy.
func (r *Renewal) awaitTurn(ctx context.Context, turn *Turn, left time.Duration) {
	if turn.Ready == nil {
		return
	}
	start, late := r.now(), time.NewTimer(left/2)
	defer late.Stop()
	for {
		select {
		case <-turn.Ready:
			return
		case <-ctx.Done():
			return
		case <-late.C:
		}
		r.warn(ctx, start, r.lease.Late(ctx, false, left/2))
	}
}

// warnIfUnanswered warns the hooks if the renewal that begins at the given time takes half of the time that the lock has
// left, or longer than the limit. The caller must call the returned function when the renewal has ended.
func (r *Renewal) warnIfUnanswered(ctx context.Context, start time.Time, patience, limit time.Duration) (ended func()) {
	if patience == 0 {
		return func() {}
	}
	r.mu.Lock()
	grace := r.lease.Term().Grace
	r.mu.Unlock()
	after, warned := min((patience-grace)/2, limit).Truncate(time.Millisecond), make(chan struct{})
	timer := time.AfterFunc(after, func() {
		defer close(warned)
		r.warn(ctx, start, r.lease.Late(ctx, true, after))
	})
	return func() {
		if !timer.Stop() {
			<-warned // hooks receive the events of a lock in order
		}
	}
}

// warn sends an ExtendFailed event for a renewal that began at the given time, and is late but goes on. If the lock
// expires, err becomes the reason.
func (r *Renewal) warn(ctx context.Context, start time.Time, err error) {
	r.mu.Lock()
	if r.err == nil { // the error of an earlier attempt says more about the servers
		r.err = err
	}
	r.mu.Unlock()
	r.lease.Report(ctx, start, machine.Deadline{}, err)
}

// Many is the number of concurrent renewals from which a timeout is probably caused by a lack of connections.
// It is the default size of a go-redis pool on one processor.
const Many = 10
