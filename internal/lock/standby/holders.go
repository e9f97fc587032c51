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

	latest holder // the zero value if no client has had a quorum
	deaths int    // of the holders before latest
}

// A holder is a value that a quorum of the nodes has had.
type holder struct {
	value   string
	ttl     time.Duration // at the latest poll that has found the value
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
		if won {
			h.recordWinner(value, found.lasts(nodes, rule))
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

// recordWinner updates h.latest for a value that a quorum has for the given time.
func (h *holders) recordWinner(value string, ttl time.Duration) {
	if value != h.latest.value {
		h.change(holder{value: value})
	}
	h.latest.ttl = ttl
	h.latest.longest = max(h.latest.longest, ttl)
}

// change records that the turn of the latest holder is over.
func (h *holders) change(next holder) {
	if h.latest.fades() {
		h.deaths++
	}
	h.latest = next
}

// fades reports whether the key of h was about to expire. A replica that stops in order releases a key that it has renewed.
func (h holder) fades() bool { return h.ttl > 0 && h.ttl < h.longest/fadeShare }

// nextLook returns the longest pause after which a poll still finds the key of h, even if h has died.
func (h holder) nextLook() time.Duration {
	if h.ttl == 0 || h.fades() {
		return math.MaxInt64
	}
	return h.ttl / 2
}
