package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/round"
)

// A membership is one goroutine's side of a [processQueue]. The other goroutines change the [member], and this goroutine
// learns of those changes in refresh. Outside the queue, the goroutine counts as having a seat.
type membership struct {
	queue *processQueue
	rules *waitRules

	member     *member // nil if the goroutine is not in the queue
	seating    seating
	firstSince time.Time // since when seating.first is true

	failure *lease.Failure // why the goroutine's latest try has failed, or nil
	refused bool           // a quorum of the nodes has answered that try
}

func newMembership(queue *processQueue, rules *waitRules) membership {
	return membership{queue: queue, rules: rules, seating: seating{rank: rules.Span.since}}
}

// ambiguous reports whether the goroutine needs a value from the nodes to find its queue: see [processQueue].
func (m *membership) ambiguous(ctx context.Context) bool {
	return m.queue.ambiguous(ctx, m.rules.queueName())
}

// enter adds the goroutine to the queue. For holder, see [processQueue.enter].
func (m *membership) enter(ctx context.Context, holder string) {
	m.member = m.queue.enter(ctx, m.rules, holder)
	if m.failure != nil {
		m.queue.recordFailure(m.member, m.failure, m.refused)
	}
}

// leave undoes enter. For the parameters, see [processQueue.leave].
func (m *membership) leave(won, wasFree bool) {
	if m.member == nil {
		return
	}
	m.failure = m.queue.lastFailure(m.member)
	m.queue.leave(m.member, won, wasFree)
	m.member = nil
	m.seating = seating{rank: m.rules.Span.since}
}

// leaveAfter is like leave for a goroutine that has acquired a permit. It returns at once, but passes the seat on only after
// d, because each seat has only one connection.
func (m *membership) leaveAfter(d lease.Departure, nodes *round.Nodes) {
	member := m.member
	if member == nil {
		return
	}
	m.member = nil
	nodes.Background.Go(func() {
		d.Wait(context.Background())
		m.queue.leave(member, true, false)
	})
}

// refresh reads the seating of a goroutine that is in the queue. If lostRank is true, the goroutine must leave the wait queues
// of the nodes.
func (m *membership) refresh() (lostRank bool) {
	before := m.seating
	m.seating = m.queue.seatingOf(m.member)
	if m.seating.first && !before.first {
		m.firstSince = time.Now()
	}
	return before.seated() && !before.rank.Equal(m.seating.rank)
}

func (m *membership) inQueue() bool { return m.member != nil }

// These methods return what the latest refresh has read: see [seating].
func (m *membership) seated() bool                  { return m.seating.seated() }
func (m *membership) first() bool                   { return m.seating.first }
func (m *membership) crowded() bool                 { return m.seating.crowded }
func (m *membership) othersRefused() bool           { return m.seating.refused }
func (m *membership) wasFree() bool                 { return m.seating.wasFree }
func (m *membership) sharedRefusal() *lease.Failure { return m.seating.taken }

// countedWait returns how long the goroutine counts as waiting in the queues of the nodes: see [seating].
func (m *membership) countedWait() time.Duration {
	if !m.seated() {
		return time.Since(m.rules.Span.since)
	}
	return time.Since(m.seating.rank)
}

// staleAt returns when the goroutine may lose its seat because of an overload, or the zero time.
func (m *membership) staleAt() time.Time {
	span := m.rules.Span
	if span.deadline.IsZero() || !m.seated() || !time.Now().Before(span.halfway()) {
		return time.Time{}
	}
	return span.halfway()
}

// signals returns the channels of the [member], or nil if the goroutine is not in the queue.
func (m *membership) signals() (changed, prompt <-chan struct{}) {
	if m.member == nil {
		return nil, nil
	}
	return m.member.changed, m.member.prompt
}

// takeRelease reports whether a holder of the Locker has begun to release the lock since the latest call. For grants, see
// [member.followRelease].
func (m *membership) takeRelease() (begun, grants bool) {
	return m.member.follows.Swap(false), m.member.grants.Load()
}

// recordRequest records that the goroutine asks for a plain lock. That request makes an earlier prompt needless.
func (m *membership) recordRequest() {
	if len(m.member.prompt) > 0 {
		<-m.member.prompt
	}
	m.queue.recordRequest(m.member)
}

// recordAnswers shares the answers t to that request, which had the given value, with the other goroutines.
func (m *membership) recordAnswers(t *round.Tally, value string) {
	if t.Unreachable() {
		m.queue.forgetRefusal(m.member)
	}
	m.recordValues(holderOf(t), value)
}

// recordValues records values by which other goroutines can find this queue.
func (m *membership) recordValues(values ...string) { m.queue.recordValues(m.member, values...) }

// recordFailure records why the try with the given answers has failed.
func (m *membership) recordFailure(failure *lease.Failure, answers *lease.Outcome) {
	m.failure = failure
	m.refused = !answers.Unreachable()
	if m.member != nil {
		m.queue.recordFailure(m.member, failure, m.refused)
	}
}

// ownFailure returns the failure that recordFailure or leave has recorded, or nil.
func (m *membership) ownFailure() *lease.Failure { return m.failure }

// lastFailure returns why the latest try has failed, even if another goroutine of this process has made that try. It
// returns nil if no try has failed yet.
func (m *membership) lastFailure() *lease.Failure {
	if m.member == nil {
		return m.failure
	}
	return m.queue.lastFailure(m.member)
}
