package demo

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"
)

// The escape sequences that a screen uses.
const (
	hideCursor = "\x1b[?25l" // screen.close shows the cursor again
	showCursor = "\x1b[?25h"
	clearAll   = "\x1b[H\x1b[2J"
	clearBelow = "\x1b[J"
	clearLine  = "\x1b[K" // from the cursor to the end of the line
)

const minCells = 10

// A screen is the view that draws on a terminal. It draws the turns in bands, like the lines of sheet music. A band has
// a row for each replica, and fills from left to right. When it is full, the next band begins below it. Only the last
// band is redrawn. When the user resizes the terminal, the screen is cleared and redrawn, with as many bands as fit.
type screen struct {
	out, errOut   io.Writer
	size          func() (width, height int)
	paint         paint
	intro         []line
	timeline      *timeline
	width, height int
	current       int // the index of the band that is being filled
	drawn         int // how many lines the next update replaces
}

// sizeOf returns a function that returns the size of the terminal f, or 80 by 24 if the size is unknown.
func sizeOf(f *os.File) func() (width, height int) {
	return func() (int, int) {
		if w, h, err := term.GetSize(int(f.Fd())); err == nil && w > 0 && h > 0 {
			return w, h
		}
		return 80, 24
	}
}

func newScreen(out, errOut io.Writer, size func() (int, int), p paint, intro []line, t *timeline) *screen {
	legend := line{{dim, "         "}, {bold, "█"}, {dim, " holds the lock   · waits for it   "}, {bad, "╳"}, {dim, " overlap"}}
	s := &screen{out: out, errOut: errOut, size: size, paint: p, timeline: t,
		intro: append(intro, legend, nil)}
	s.width, s.height = size()
	fmt.Fprint(out, hideCursor+s.lines(s.intro))
	return s
}

// update implements view.
func (s *screen) update(events []event, now time.Duration) {
	for _, e := range events {
		s.timeline.add(e)
		s.printEvent(e)
	}
	fmt.Fprint(s.out, s.frame(now))
}

// close implements view. It removes the line of statistics below the last band.
func (s *screen) close() {
	below := ""
	if s.drawn > 0 {
		below = "\r\x1b[A" + clearBelow + "\n"
	}
	fmt.Fprint(s.out, below+showCursor)
}

// printEvent prints events that the drawing does not show, such as failures. The text appears above the last band.
func (s *screen) printEvent(e event) {
	out, paint, style := s.out, s.paint, bad
	switch e.kind {
	case overlapped, lost, failed:
	case unconfirmed, notice:
		style = plain
	case stderrLine:
		out, paint, style = s.errOut, false, plain
	default:
		return
	}
	fmt.Fprint(s.out, s.cursorUp()+clearBelow)
	fmt.Fprintln(out, paint.text(line{{dim, timestamp(e.at) + "  "}, {style, e.String()}}, 0))
}

// frame returns the text that updates the screen.
func (s *screen) frame(now time.Duration) string {
	var b strings.Builder
	if w, h := s.size(); w != s.width || h != s.height {
		s.width, s.height, s.drawn = w, h, 0
		s.current = max(0, s.bandAt(now)-s.visibleBands()+1)
		b.WriteString(clearAll + s.lines(s.intro))
	}
	b.WriteString(s.cursorUp())
	for ; s.current < s.bandAt(now); s.current++ {
		b.WriteString(s.lines(s.band(now)))
	}
	current := append(s.band(now), s.numbers(now))
	b.WriteString(s.lines(current) + clearBelow)
	s.drawn = len(current)
	return b.String()
}

// cursorUp returns the sequence that moves the cursor to the beginning of the last band.
func (s *screen) cursorUp() string {
	if s.drawn == 0 {
		return ""
	}
	n := s.drawn
	s.drawn = 0
	return fmt.Sprintf("\r\x1b[%dA", n) // \r returns to the first column, in case input such as ^C moved the cursor
}

// lines returns the terminal output that draws the given lines over the existing ones. No line uses the last column,
// because terminals differ in how they handle that column.
func (s *screen) lines(lines []line) string {
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(s.paint.text(l, s.width-1) + clearLine + "\n")
	}
	return b.String()
}

// band returns the last band. If the band is too tall for the screen, some of its rows are omitted.
func (s *screen) band(now time.Duration) []line {
	band := s.timeline.band(time.Duration(s.current)*s.perBand(), s.cells(), now)
	room := max(2, s.height-2) // leave one line for the statistics and one for the cursor
	if len(band) <= room {
		return band
	}
	axis, shown := band[len(band)-1], room-2
	more := line{{dim, fmt.Sprintf("(%d more rows: enlarge the window)", len(band)-1-shown)}}
	return append(band[:shown:shown], more, axis)
}

// numbers returns the line below the last band, which shows how many turns and overlaps there were.
func (s *screen) numbers(now time.Duration) line {
	t := s.timeline
	overlaps := piece{good, plural(t.overlapCount, "overlap")}
	if t.overlapCount > 0 {
		overlaps.style = bad
	}
	return line{label(elapsed(now, 1)), {bold, plural(t.turns, "turn")}, {dim, "   "}, overlaps}
}

func (s *screen) cells() int { return max(minCells, s.width-1-labelWidth) }

func (s *screen) perBand() time.Duration { return time.Duration(s.cells()) * perCell }

// bandAt returns the number of the band that contains the given time.
func (s *screen) bandAt(t time.Duration) int { return int(t / s.perBand()) }

// visibleBands returns how many bands fit on the screen below the intro.
func (s *screen) visibleBands() int {
	return max(1, (s.height-len(s.intro)-2)/s.timeline.height())
}
