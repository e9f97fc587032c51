package restart

import (
	"cmp"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A Pause is the error of an acquire on a server that may have lost locks. It matches [pool.ErrQuarantined], and counts as a
// refusal by the server.
type Pause struct {
	Left     time.Duration // as of the server's answer
	Cause    Cause
	NoEffect bool // the server has only told who it is

	ends time.Time
}

// A Cause tells why a server pauses.
type Cause uint8

const (
	Restart   Cause = 1 + iota // all calls pause
	Failover                   // only the calls that can outwait the pause have its error
	NewMaster                  // like Failover, for the short pause
)

func newPause(cause Cause, ends, now time.Time) Pause {
	return Pause{Left: ends.Sub(now), Cause: cause, ends: ends}
}

// PauseOf returns the Pause that err is or wraps, or nil.
func PauseOf(err error) *Pause {
	if err == nil {
		return nil // avoids allocating the variable below
	}
	var p *Pause
	errors.As(err, &p)
	return p
}

// Rest returns how much of the pause is left now. It returns 0 if the pause is over.
func (p *Pause) Rest() time.Duration { return max(time.Until(p.ends), 0) }

// Current returns a copy of p whose field Left is up to date, unless the pause is over.
func (p *Pause) Current() *Pause {
	current := *p
	current.Left = cmp.Or(p.Rest(), p.Left)
	return &current
}

func (p *Pause) Error() string { return p.Word(message.Style{}) }

var formats = map[Cause]string{
	Restart:   "the server has restarted and may have lost locks, so new locks pause for another %v",
	Failover:  "the server has replaced another master and may have lost locks, so calls that can wait pause for another %v",
	NewMaster: "the server has just started or become the master, so calls that can wait pause for another %v",
}

// Word implements [message.Wording].
func (p *Pause) Word(s message.Style) string {
	return s.Sprintf(formats[p.Cause], protocol.QuarantineLeft(p)) // rounded up
}

func (p *Pause) Unwrap() error { return protocol.Quarantined(p.Left) }
