package status

import (
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
)

// maxLead is how far the clock behind a fencing token may differ from a client's, so that the token counts as a time.
const maxLead = time.Minute

// An Age tells since when a client has held a lock. It is zero if the time is unknown.
type Age struct {
	Since time.Time `json:"since,omitzero"`
	Held  *int64    `json:"held_ms,omitempty"`

	StartsIn int64 `json:"starts_in_ms,omitempty"` // the rest of the holder's --start-delay
}

// ageOf returns the age of a lock. The tokens come from the counters of the servers that store the holder's value, and
// are 0 where they are unknown.
//
// Only redlatch run writes a time into its value: the time at which it began to wait. Run also draws a fencing token,
// and a token is the server's time in µs. The token is therefore the better source. After a day, the counter expires,
// and a renewal creates it again with the time of that renewal. With --no-fence, a token is that of an earlier holder.
func ageOf(l survey.Lock, tokens []int64, now time.Time) Age {
	since := owner.Time(l.Value)
	if since.IsZero() || owner.IsRetained(l.Value) || l.TTL > 0 && l.TTL <= protocol.Reservation {
		return Age{}
	}
	var granted time.Time
	for _, token := range tokens { // the earliest one, because a restarted server receives the lock later
		t := time.UnixMicro(token).UTC().Truncate(time.Second)
		plausible := since.Sub(t) <= maxLead && t.Sub(now) <= maxLead
		if plausible && (granted.IsZero() || t.Before(granted)) {
			granted = t
		}
	}
	if !granted.IsZero() && granted.Sub(since) < protocol.MaxCounterTTL-maxLead {
		since = granted
	}
	held := max(0, now.Sub(since).Milliseconds())
	return Age{since, &held, max(0, owner.Delay(l.Value).Milliseconds()-held)}
}

// startText tells when the holder starts its command, or is empty if no start delay is known to be left.
func (a Age) startText() string {
	if a.StartsIn == 0 {
		return ""
	}
	left := time.Duration(a.StartsIn) * time.Millisecond
	return ", starts its command in " + wording.Duration(max(time.Second, left.Round(time.Second)))
}

// Duration returns how long the client has held the lock, in whole seconds. It returns -1 if the time is unknown.
func (a Age) Duration() time.Duration {
	if a.Held == nil {
		return -1
	}
	return (time.Duration(*a.Held) * time.Millisecond).Truncate(time.Second)
}
