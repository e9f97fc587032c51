package redlatch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/machine"
	"github.com/redlatch/redlatch/internal/node"
	"github.com/redlatch/redlatch/internal/renewer"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// connections returns how many commands a quorum of the clients can have in progress at a time, or 0 if no limit is known.
func connections(clients []node.Client, rule quorum.Rule) int {
	limits := make([]int, len(clients))
	for i := range clients {
		limits[i] = clients[i].Connections
	}
	var full quorum.Set
	for _, limit := range slices.Sorted(slices.Values(limits)) {
		for i := range limits {
			if limit > 0 && limits[i] == limit {
				full = full.With(i)
			}
		}
		if rule.Judge(quorum.Votes{No: full}) == quorum.Lost {
			return limit
		}
	}
	return 0
}

// awaitTurn waits until the client has a connection for the renewal, or ctx ends. The last argument is the time that
// the lock has left. After half of this time, the hooks receive an ExtendFailed event that names the remedy.
func (r *renewal) awaitTurn(ctx context.Context, turn *renewer.Turn, left time.Duration) {
	if turn.Ready == nil {
		return
	}
	start, late := r.settings.clock(), time.NewTimer(left/2)
	defer late.Stop()
	for {
		select {
		case <-turn.Ready:
			return
		case <-ctx.Done():
			return
		case <-late.C:
		}
		r.warn(ctx, start, r.lock.failed(ErrNoQuorum, backlogError(r.locker.gate.Len())))
	}
}

// warnIfUnanswered warns the hooks if the renewal that begins at the given time takes half of the time that the lock has
// left, or longer than a call would wait. The caller must call the returned function when the renewal has ended.
func (r *renewal) warnIfUnanswered(ctx context.Context, start time.Time, patience time.Duration) (ended func()) {
	if patience == 0 {
		return func() {}
	}
	after, warned := min((patience-r.settings.grace)/2, node.MaxPatience).Truncate(time.Millisecond), make(chan struct{})
	timer := time.AfterFunc(after, func() {
		defer close(warned)
		reasons := append([]error{ErrNoQuorum}, r.lock.reportSilence(ctx, after)...)
		r.warn(ctx, start, r.explainBacklog(r.lock.failed(reasons...)))
	})
	return func() {
		if !timer.Stop() {
			<-warned // hooks receive the events of a lock in order
		}
	}
}

// warn sends an ExtendFailed event for a renewal that began at the given time, and is late but goes on. If the lock
// expires, err becomes the reason.
func (r *renewal) warn(ctx context.Context, start time.Time, err error) {
	err = setOp(pool.Extend, err)
	r.mu.Lock()
	if r.err == nil { // the error of an earlier attempt says more about the servers
		r.err = err
	}
	r.mu.Unlock()
	r.lock.reportExtend(ctx, start, machine.Deadline{}, err)
}

// manyRenewals is the number of concurrent renewals from which a timeout is probably caused by a lack of connections.
// It is the default size of a go-redis pool on one processor.
const manyRenewals = 10

// explainBacklog adds the remedy to the error of a renewal that has no answer among many other renewals. Such a renewal
// has probably waited inside the client, whose number of connections is unknown, or whose connections serve other calls.
func (r *renewal) explainBacklog(err error) error {
	if renewals := r.locker.gate.Len(); renewals >= manyRenewals && errors.Is(err, pool.ErrNoAnswer) {
		return r.lock.failed(err, backlogError(renewals))
	}
	return err
}

func backlogError(renewals int) error {
	return fmt.Errorf("%d renewals wait for the client's connections (if the servers are healthy, use NewBatchingPool, more connections or a longer expiry)", renewals)
}
