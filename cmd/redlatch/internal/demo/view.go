package demo

import (
	"fmt"
	"io"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/terminal"
)

// A view shows the events of the demo. It is not safe for concurrent use.
type view interface {
	// update shows the events since the last call. The current time, now, is relative to the start of the demo.
	update(events []event, now time.Duration)

	// close completes the output and restores the terminal.
	close()
}

// newView returns a view that draws the turns if out is a terminal. Otherwise, the view prints a line for each event.
func newView(out, errOut io.Writer, intro []line, replicas, nodes int) view {
	if f := terminal.Of(out); f != nil {
		return newScreen(f, errOut, sizeOf(f), paintFor(out), intro, newTimeline(replicas, nodes))
	}
	return newLines(out, errOut, intro)
}

// lines is a view that prints a line for each event.
type lines struct{ out, errOut io.Writer }

func newLines(out, errOut io.Writer, intro []line) *lines {
	for _, l := range intro {
		fmt.Fprintln(out, paint(false).text(l, 0))
	}
	fmt.Fprintln(out)
	return &lines{out, errOut}
}

func (l *lines) update(events []event, _ time.Duration) {
	for _, e := range events {
		switch e.kind {
		case waiting, ended:
		case stderrLine:
			fmt.Fprintln(l.errOut, e)
		default:
			fmt.Fprintf(l.out, "%s  %v\n", timestamp(e.at), e)
		}
	}
}

func (l *lines) close() { fmt.Fprintln(l.out) }

func timestamp(at time.Duration) string { return fmt.Sprintf("%8s", elapsed(at, 3)) }

// elapsed formats a duration with the given number of decimals, such as "9.042s" or "59m42.925s".
func elapsed(at time.Duration, decimals int) string {
	if at < time.Minute {
		return fmt.Sprintf("%.*fs", decimals, at.Seconds())
	}
	return fmt.Sprintf("%dm%0*.*fs", at/time.Minute, decimals+3, decimals, (at % time.Minute).Seconds())
}
