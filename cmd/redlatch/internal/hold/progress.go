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
	"github.com/redlatch/redlatch/internal/owner"
)

// progress is a status line on a terminal that names the holder of the lock while redlatch waits.
type progress struct {
	stop  context.CancelFunc
	ended chan struct{}
}

const (
	firstProgress = 300 * time.Millisecond // show nothing if the wait is shorter
	nextProgress  = time.Second
)

// showProgress shows a line with the holder of the lock, and updates the line until progress.end is called.
func (w *waiter) showProgress() *progress {
	ctx, stop := context.WithCancel(w.ctx)
	p := &progress{stop, make(chan struct{})}
	go func() {
		defer close(p.ended)
		holder, since, shown := "", time.Now(), false
		defer func() {
			if shown {
				io.WriteString(w.Terminal, clearLine)
			}
		}()
		for wait := firstProgress; ; wait = nextProgress {
			select {
			case <-time.After(wait):
			case <-ctx.Done():
				return
			}
			l := status.Query(ctx, w.Servers, w.Name)
			if ctx.Err() != nil {
				return
			}
			if l.Owner != holder {
				holder, since = l.Owner, time.Now()
			}
			shown = true
			text := []rune(terminal.Escape(w.describe(l, time.Since(since))))
			width, _, _ := term.GetSize(int(w.Terminal.Fd())) // width is 0 after an error
			io.WriteString(w.Terminal, clearLine+string(text[:min(len(text), max(0, width-1))]))
		}
	}()
	return p
}

// clearLine clears the current line.
const clearLine = "\r\x1b[K"

// describe returns the text of the status line. The current holder is known to have held the lock for at least heldFor.
func (w *waiter) describe(l status.Lock, heldFor time.Duration) string {
	text := "waiting for " + w.Name
	switch {
	case l.Retained:
		text += fmt.Sprintf(": %s, %v", status.Holder(l.Owner), l.TTL)
	case l.Verdict == status.Held:
		text += fmt.Sprintf(": %s for at least %s", status.Holder(l.Owner), wording.Duration(heldFor.Round(time.Second)))
	}
	switch position := positionIn(l.Queue); {
	case position == 1:
		text += "; first in the queue"
	case position > 1:
		text += fmt.Sprintf("; number %d in the queue", position)
	}
	return text
}

// positionIn returns the position of this process in a wait queue, counted from 1, or 0 if the process is not in the
// queue.
func positionIn(queue []status.Waiter) int {
	return 1 + slices.IndexFunc(queue, func(waiter status.Waiter) bool { return strings.HasPrefix(waiter.Owner, owner.Process()+"/") })
}

// end removes the line from the terminal. It is safe to call repeatedly or on a nil receiver.
func (p *progress) end() {
	if p != nil {
		p.stop()
		<-p.ended
	}
}
