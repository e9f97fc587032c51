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
	Failover bool          // only the calls that can outwait the pause have this error
	NoEffect bool          // the server has only told who it is

	ends time.Time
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

// Word implements [message.Wording].
func (p *Pause) Word(s message.Style) string {
	left := protocol.QuarantineLeft(p) // rounded up
	if p.Failover {
		return s.Sprintf("the server has replaced another master and may have lost locks, so calls that can wait pause for another %v", left)
	}
	return s.Sprintf("the server has restarted and may have lost locks, so new locks pause for another %v", left)
}

func (p *Pause) Unwrap() error { return protocol.Quarantined(p.Left) }
