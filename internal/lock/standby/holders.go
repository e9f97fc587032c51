package standby

import (
	"math"
	"time"

	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/quorum"
)

const (
	// A value that stays for longer than this counts as a holder, even if the nodes that answer in time disagree.
	longestSplitVote = time.Second

	// Renewals keep a key above two thirds of its expiry. A key below 1/fadeShare has missed two of them.
	fadeShare = 3
)

// The holders are what a standby has learned about the replicas that have run the job. The zero value is ready for use.
type holders struct {
	firstSeen map[string]time.Time // when each value was first found
	certain   bool                 // two polls have found the same holder

	latest holder // the zero value if no value has prevailed
	deaths int    // of the holders before latest
}

// A holder is a value that has prevailed on the nodes.
type holder struct {
	value   string
	seen    time.Time     // the start of the latest poll that has found the value
	polled  time.Time     // the same for a poll that has found it on a quorum
	ttl     time.Duration // at that poll
	longest time.Duration // of all polls, because the holder's expiry is unknown
}

// record takes note of a poll.
func (h *holders) record(found sighting, rule quorum.Rule) {
	values := make(map[string]quorum.Set)
	for i, k := range found.keys {
		if k.value != "" && !owner.IsRetained(k.value) {
			values[k.value] = values[k.value].With(i)
		}
	}
	for value, nodes := range values {
		won := rule.Judge(quorum.Votes{Yes: nodes}) == quorum.Won
		h.recordValue(value, found.polled, won || len(values) == 1)
		if found.prevails(nodes, rule) {
			h.recordHolder(value, found)
		}
		if won { // a value with a quorum prevails
			h.latest.measure(found.polled, found.lasts(nodes, rule))
		}
	}
}

// recordValue updates h.certain. Different values without a quorum can be those of a split vote, which lasts for several polls
// beside a slow node. So unless it is undisputed, a value must outlast that vote.
func (h *holders) recordValue(value string, now time.Time, undisputed bool) {
	first, seen := h.firstSeen[value]
	switch {
	case h.certain:
	case seen:
		h.certain = undisputed || now.Sub(first) > longestSplitVote
	case h.firstSeen == nil:
		h.firstSeen = map[string]time.Time{value: now}
	default:
		h.firstSeen[value] = now
	}
}

// recordHolder updates h.latest for a value that prevails.
func (h *holders) recordHolder(value string, found sighting) {
	if value != h.latest.value {
		h.change(holder{value: value}, found.ended)
	}
	h.latest.seen = found.polled
}

// measure records that a quorum has had the key of h for the time ttl.
func (h *holder) measure(polled time.Time, ttl time.Duration) {
	h.polled = polled
	h.ttl = ttl
	h.longest = max(h.longest, ttl)
}

// change records that the turn of the latest holder was over at the given time.
func (h *holders) change(next holder, now time.Time) {
	if h.latest.hasRunOut(now) {
		h.deaths++
	}
	h.latest = next
}

// hasRunOut reports whether the key of h has expired, if it is gone at the given time. A replica that stops in order releases its
// key earlier.
func (h *holder) hasRunOut(now time.Time) bool {
	fades := h.ttl > 0 && h.ttl < h.longest/fadeShare
	return fades && now.Sub(h.polled)+minPause >= h.ttl // the clock of the server can be a little faster
}

// nextLook returns the longest pause after which a poll still finds the key of h, unless h releases it.
func (h *holder) nextLook(now time.Time) time.Duration {
	left := h.ttl - now.Sub(h.polled)
	if left <= 0 {
		return math.MaxInt64
	}
	return left / 2
}
