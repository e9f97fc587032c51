package redlatch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/machine"
	"github.com/redlatch/redlatch/internal/renewer"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// connections returns how many commands a quorum of the pools can have in progress at a time, or 0 if no limit is known.
func connections(pools []pool.Pool, rule quorum.Rule) int {
	limits := make([]int, len(pools))
	for i, p := range pools {
		if limited, ok := p.(pool.Limited); ok {
			limits[i] = limited.Connections()
		}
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
func (h *hold) awaitTurn(ctx context.Context, turn *renewer.Turn, left time.Duration) {
	if turn.Ready == nil {
		return
	}
	m := h.lease.mutex
	start, late := m.clock(), time.NewTimer(left/2)
	defer late.Stop()
	for {
		select {
		case <-turn.Ready:
			return
		case <-ctx.Done():
			return
		case <-late.C:
		}
		err := setOp(pool.Extend, m.failed(ErrNoQuorum, backlogError(m.locker.gate.Len())))
		m.mu.Lock()
		if h.err == nil { // the error of an earlier attempt says more about the servers
			h.err = err
		}
		m.mu.Unlock()
		m.notifyExtend(ctx, start, h.lease, machine.Deadline{}, err)
	}
}

// manyRenewals is the number of concurrent renewals from which a timeout is probably caused by a lack of connections.
// It is the default size of a go-redis pool on one processor.
const manyRenewals = 10

// noteBacklog records whether a renewal that began at the given time was slow among many other renewals. Such a renewal
// has probably waited inside the client, whose number of connections is unknown, or whose connections serve other calls.
// If the renewal has timed out, noteBacklog adds the remedy to its error.
func (m *Mutex) noteBacklog(start time.Time, err error) error {
	slow := errors.Is(err, pool.ErrNoAnswer) || err == nil && m.machine.Now().Sub(start) > m.timeout()
	renewals := m.locker.gate.Len()
	if !slow || renewals < manyRenewals {
		return err
	}
	if now := time.Now(); err == nil || m.locker.gate.RenewedWithin(m.timeout()) { // otherwise the network may be down
		m.locker.backlog.Store(&now)
	}
	if err == nil {
		return nil
	}
	return m.failed(err, backlogError(renewals))
}

// maxBacklogTimeout limits how long a dead connection can delay a renewal during a backlog.
const maxBacklogTimeout = 3 * time.Second

// renewalTimeout returns the node timeout for the next renewal. During a backlog, short attempts would reach a
// connection just before their timeout, and no answer would count. So a renewal may then use most of the time that the
// lock has left, unless the user has set the timeout.
func (h *hold) renewalTimeout() time.Duration {
	m := h.lease.mutex
	backlog := m.locker.backlog.Load()
	if backlog == nil || time.Since(*backlog) > m.expiry || m.nodeTimeout > 0 || m.redsync.TimeoutFactor > 0 {
		return m.timeout()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return max(m.timeout(), min(m.machine.Left(h.lease.until.Before(m.grace).Time())/4*3, maxBacklogTimeout))
}

func backlogError(renewals int) error {
	return fmt.Errorf("%d renewals wait for the client's connections (if the servers are healthy, use NewBatchingPool, more connections or a longer expiry)", renewals)
}
