//go:build unix

package hold

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/terminal"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/owner"
)

// progress reads the state of the lock while redlatch waits. It reports an unusual wait once. On a terminal, it also
// shows a status line that names the holder.
type progress struct {
	stop  context.CancelFunc
	ended chan struct{}
}

const (
	firstProgress = 300 * time.Millisecond // show nothing if the wait is shorter
	nextProgress  = time.Second
	slowProgress  = time.Minute // without a terminal, the pauses grow from nextProgress to this duration
)

// watchProgress reads the state of the lock until progress.end is called.
func (w *waiter) watchProgress() *progress {
	ctx, stop := context.WithCancel(w.ctx)
	p := &progress{stop, make(chan struct{})}
	go func() {
		defer close(p.ended)
		defer w.removeLine()
		holder, since, reported := "", time.Now(), false
		for pause := w.pauseAfter(0); ; pause = w.pauseAfter(pause) {
			select {
			case <-time.After(pause):
			case <-ctx.Done():
				return
			}
			var l status.Lock
			if w.Permits <= 1 { // the key of the lock is only one of several permits
				l = status.Query(ctx, w.Servers, w.Name)
			}
			if ctx.Err() != nil {
				return
			}
			if l.Owner != holder {
				holder, since = l.Owner, time.Now()
			}
			w.mu.Lock()
			if obstacle := w.obstacle(l); obstacle != "" && !reported {
				reported = true
				w.printf("%s: %s", w.subject(), obstacle)
			}
			if w.Terminal != nil {
				w.showLine(w.describe(l, time.Since(since)))
			}
			w.mu.Unlock()
		}
	}()
	return p
}

// countDown tells when the command starts. On a terminal, it updates a status line until progress.end is called.
// Elsewhere, it prints one line, and returns nil.
func (w *waiter) countDown(delay time.Duration) *progress {
	if w.Terminal == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.printf("%s", w.startText(delay))
		return nil
	}
	ctx, stop := context.WithCancel(w.ctx)
	p, start := &progress{stop, make(chan struct{})}, time.Now().Add(delay)
	go func() {
		defer close(p.ended)
		defer w.removeLine()
		for {
			w.mu.Lock()
			w.showLine(w.startText(time.Until(start).Round(time.Second)))
			w.mu.Unlock()
			select {
			case <-time.After(nextProgress):
			case <-ctx.Done():
				return
			}
		}
	}()
	return p
}

// startText tells that the command starts after the given time, and why not earlier.
func (w *waiter) startText(left time.Duration) string {
	reason := "after --start-delay"
	if w.StartDelay == 0 {
		reason = "when the previous holder must have stopped"
	}
	return fmt.Sprintf("acquired %s: the command starts in %s, %s", display.Text(w.Name), wording.Duration(max(0, left)), reason)
}

// pauseAfter returns the pause that follows the given one, which is 0 at first.
func (w *waiter) pauseAfter(last time.Duration) time.Duration {
	switch {
	case w.Terminal == nil:
		return min(max(2*last, nextProgress), slowProgress)
	case last == 0:
		return firstProgress
	}
	return nextProgress
}

// These escape sequences control the terminal.
const (
	wrapOff = "\x1b[?7l"
	wrapOn  = "\x1b[?7h"
)

// showLine replaces the status line. The line must not wrap, even if some characters take two columns. The caller
// holds mu.
func (w *waiter) showLine(line string) {
	w.lineShown = true
	text := []rune(terminal.Escape(line))
	width, _, _ := term.GetSize(int(w.Terminal.Fd())) // width is 0 after an error
	io.WriteString(w.Terminal, terminal.ClearLine+wrapOff+string(text[:min(len(text), max(0, width-1))])+wrapOn)
}

// removeLine removes the status line, if there is one.
func (w *waiter) removeLine() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lineShown {
		w.lineShown = false
		io.WriteString(w.Terminal, terminal.ClearLine)
	}
}

// subject returns the beginning of a message about the wait.
func (w *waiter) subject() string {
	if w.Permits > 1 {
		return fmt.Sprintf("waiting for one of %d permits of %s", w.Permits, display.Text(w.Name))
	}
	return "waiting for " + display.Text(w.Name)
}

// describe returns the text of the status line. The current holder is known to have held the lock for at least heldFor.
// The caller holds mu.
func (w *waiter) describe(l status.Lock, heldFor time.Duration) string {
	if !w.takeover.IsZero() {
		return w.startText(time.Until(w.takeover).Round(time.Second))
	}
	text := w.subject()
	if l.Age.Held != nil {
		heldFor = max(heldFor, time.Duration(*l.Age.Held)*time.Millisecond)
	}
	switch {
	case l.Retained:
		text += fmt.Sprintf(": %s, %v", l.DiscreetlyHeldBy(), l.TTL)
	case l.Verdict == status.Held:
		text += fmt.Sprintf(": %s for at least %s", l.DiscreetlyHeldBy(), wording.Duration(heldFor.Round(time.Second)))
	case w.pauseLeft() > 0:
		text += fmt.Sprintf(": %s ends in %s", w.longestPause().cause.name, wording.Duration(w.pauseLeft().Round(time.Second)))
	case w.Permits > 1:
		text += ": " + wording.Duration(time.Since(w.start).Round(time.Second)) + " so far"
	}
	switch position := positionIn(l.Queue); {
	case position == 1:
		text += "; first in the queue"
	case position > 1:
		text += fmt.Sprintf("; number %d in the queue", position)
	}
	if w.Shared && behindWriter(l.Queue) {
		text += ", behind a writer"
	}
	return text
}

// behindWriter reports whether this process is in the wait queue, and a writer waits before it.
func behindWriter(queue []status.Waiter) bool {
	before := queue[:max(0, positionIn(queue)-1)]
	return slices.ContainsFunc(before, func(waiter status.Waiter) bool { return !waiter.Shared })
}

// positionIn returns the position of this process in a wait queue, counted from 1, or 0 if the process is not in the
// queue.
func positionIn(queue []status.Waiter) int {
	return 1 + slices.IndexFunc(queue, func(waiter status.Waiter) bool { return strings.HasPrefix(waiter.Owner, owner.Process()+"/") })
}

// end stops reading, and removes the line from the terminal. It is safe to call repeatedly or on a nil receiver.
func (p *progress) end() {
	if p != nil {
		p.stop()
		<-p.ended
	}
}
