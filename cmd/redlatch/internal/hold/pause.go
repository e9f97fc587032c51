//go:build unix

package hold

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/lock/restart"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// A pause is a time in which a working server grants no lock, because it may have lost locks. The zero value has ended.
type pause struct {
	ends  time.Time
	cause cause
}

// A cause contains the words for one kind of pause.
type cause struct {
	name   string // for the status line
	format string // of the report; takes the names of the servers, the remaining time, and "has" or "have"; empty for no report
}

var byGuard = cause{"the restart guard", "the restart guard of %[1]s allows no new lock for another %[2]s"}

// byDefault contains the causes of the default pause.
var byDefault = map[restart.Cause]cause{
	restart.Restart:   {"the pause after a restart", "%[1]s %[3]s restarted and may have lost locks, so new locks pause for another %[2]s"},
	restart.Failover:  {"the pause after a failover", "%[1]s %[3]s replaced another master and may have lost locks, so this run pauses for another %[2]s"},
	restart.NewMaster: {name: "the pause on a new master"}, // cron would mail a report, as after each boot
}

// pauseOf returns the pause of a server whose failure matches [pool.ErrQuarantined].
func pauseOf(failure error) pause {
	ends := time.Now().Add(protocol.QuarantineLeft(failure))
	if p := restart.PauseOf(failure); p != nil {
		return pause{ends, byDefault[p.Cause]}
	}
	return pause{ends, byGuard}
}

// pauseLeft returns how long pauses leave too few servers to grant the lock. It returns 0 if they are not the reason why too
// few servers are left. The caller holds mu.
func (w *waiter) pauseLeft() (left time.Duration) {
	if w.noQuorum() {
		return 0
	}
	for _, p := range w.pauses {
		if until := time.Until(p.ends); until > left && w.blocks(w.failing()|w.pausedUntil(p.ends)) {
			left = until
		}
	}
	return left
}

// pausedUntil returns the servers whose pause lasts at least until the given time. The caller holds mu.
func (w *waiter) pausedUntil(t time.Time) (servers quorum.Set) {
	for i, p := range w.pauses {
		if !p.ends.Before(t) {
			servers = servers.With(i)
		}
	}
	return servers
}

// longestPause returns the pause that ends last. The caller holds mu.
func (w *waiter) longestPause() pause {
	return slices.MaxFunc(w.pauses, func(a, b pause) int { return a.ends.Compare(b.ends) })
}

// reportPause prints that redlatch waits for the end of a pause, but only once.
func (w *waiter) reportPause() {
	w.mu.Lock()
	defer w.mu.Unlock()
	left := w.pauseLeft()
	cause := w.longestPause().cause
	if w.ended || w.pauseReported || left == 0 || cause.format == "" {
		return
	}
	w.pauseReported = true
	var names []string
	for _, i := range w.pausedUntil(time.Now()).Nodes() {
		if w.pauses[i].cause == cause {
			names = append(names, w.Servers.Servers[i].Name)
		}
	}
	verb := "has"
	if len(names) > 1 {
		verb = "have"
	}
	text := fmt.Sprintf(cause.format, strings.Join(names, ", "), wording.Duration(left), verb)
	if w.Wait > 0 && w.Wait-time.Since(w.start) < left {
		text += ", which outlasts --wait " + wording.Duration(w.Wait)
	}
	if failing := w.Servers.ErrorTexts(w.errs); failing != "" {
		text += "; " + failing
	}
	w.printf("%s: %s", w.subject(), text)
}
