package demo

import (
	"fmt"
	"strings"
	"time"
)

const (
	// perCell is the duration that one column of the drawing represents. Each half of a column represents 10 ms, and
	// shows whether a replica held the lock at the midpoint of those 10 ms. Because a turn lasts for at least 10 ms,
	// the drawing shows every turn. One block above another means that two turns overlap.
	perCell = 20 * time.Millisecond

	// perTick is the interval between two labels on the time axis. It must be a multiple of perCell.
	perTick = 500 * time.Millisecond

	labelWidth = len("replica 26 ")
)

// A timeline draws the turns, with a row for each replica. If the demo has started several servers, another row shows
// when a server was down.
type timeline struct {
	holds, waits        []spans // the index is the number of the replica minus 1
	overlaps            spans
	holders             int // how many replicas hold the lock now
	turns, overlapCount int // how many turns and overlaps there were
	nodes               int
	marks               []mark
}

// A mark labels the time at which a server stopped or started again.
type mark struct {
	at   time.Duration
	down int // how many servers are down from this time on
	text string
}

func newTimeline(replicas, nodes int) *timeline {
	return &timeline{holds: make([]spans, replicas), waits: make([]spans, replicas), nodes: nodes}
}

func (t *timeline) add(e event) {
	i := e.replica - 1
	switch e.kind {
	case waiting:
		t.waits[i].open(e.at)
	case acquired:
		t.turns++
		t.waits[i].close(e.at)
		t.holds[i].open(e.at)
		if t.holders++; t.holders == 2 {
			t.overlaps.open(e.at)
		}
	case overlapped:
		t.overlapCount++
	case released, lost, ended:
		t.waits[i].close(e.at)
		if t.holds[i].close(e.at) {
			if t.holders--; t.holders == 1 {
				t.overlaps.close(e.at)
			}
		}
	case nodeDown:
		t.marks = append(t.marks, mark{e.at, 1, fmt.Sprintf(" server %d stopped, %d of %d left ", e.node, t.nodes-1, t.nodes)})
	case nodeUp:
		t.marks = append(t.marks, mark{e.at, 0, fmt.Sprintf(" server %d restarted ", e.node)})
	}
}

// height returns the number of lines in a band, which is one screen-wide section of the timeline.
func (t *timeline) height() int {
	if t.nodes > 1 {
		return len(t.holds) + 2
	}
	return len(t.holds) + 1
}

// band draws a section of the timeline that is the given number of cells wide. The first cell begins at the time
// "from". Cells after the current time are empty. The last line of the band is the time axis.
func (t *timeline) band(from time.Duration, cells int, now time.Duration) []line {
	var band []line
	for i := range t.holds {
		band = append(band, t.row(i, from, cells, now))
	}
	if t.nodes > 1 {
		band = append(band, t.servers(from, cells, now))
	}
	return append(band, axis(from, cells, now))
}

func label(text string) piece { return piece{plain, fmt.Sprintf("%-*s", labelWidth, text)} }

// row draws the turns of one replica.
func (t *timeline) row(i int, from time.Duration, cells int, now time.Duration) line {
	l := line{label(fmt.Sprintf("replica %d", i+1))}
	for c := range cells {
		start := from + time.Duration(c)*perCell
		l = l.with(t.cell(i, start, now))
	}
	return l
}

func (t *timeline) cell(i int, start, now time.Duration) (style, rune) {
	end := start + perCell
	if t.overlaps.intersects(start, min(end, now)) && t.holds[i].intersects(start, min(end, now)) {
		return bad, '╳' // show an overlap even if it is shorter than the cell
	}
	halves := 0
	if at := start + perCell/4; at < now && t.holds[i].contains(at) {
		halves |= 2
	}
	if at := end - perCell/4; at < now && t.holds[i].contains(at) {
		halves |= 1
	}
	switch middle := start + perCell/2; {
	case halves > 0:
		return styleOf(i + 1), [...]rune{1: '▐', 2: '▌', 3: '█'}[halves]
	case middle < now && t.waits[i].contains(middle):
		return dim, '·'
	}
	return plain, ' '
}

// servers draws the row that shows when a server was down.
func (t *timeline) servers(from time.Duration, cells int, now time.Duration) line {
	row := []rune(strings.Repeat(" ", cells))
	for c := range row {
		if start := from + time.Duration(c)*perCell; start < now {
			row[c] = [...]rune{'━', '╌'}[t.down(start+perCell)]
		}
	}
	for _, m := range t.marks {
		if c := int((m.at - from) / perCell); m.at >= from && c < cells {
			write(row, min(c, cells-len(m.text)), m.text)
		}
	}
	l := line{label("servers")}
	for _, r := range row {
		style := bold
		if r == '━' || r == '╌' {
			style = dim
		}
		l = l.with(style, r)
	}
	return l
}

// down returns how many servers are down just before the given time.
func (t *timeline) down(before time.Duration) int {
	down := 0
	for _, m := range t.marks {
		if m.at < before {
			down = m.down
		}
	}
	return down
}

// axis draws the time axis below the cells. The axis has no labels after the current time.
func axis(from time.Duration, cells int, now time.Duration) line {
	row := []rune(strings.Repeat(" ", cells))
	tick := (from + perTick - 1).Truncate(perTick) // the first label at or after the band's start
	for ; tick <= now && tick < from+time.Duration(cells)*perCell; tick += perTick {
		text := fmt.Sprintf("╵%gs", tick.Seconds())
		if tick >= time.Minute {
			text = "╵" + tick.String()
		}
		if c := int((tick - from) / perCell); c+len([]rune(text)) <= cells {
			write(row, c, text)
		}
	}
	return line{label(""), {dim, string(row)}}
}

// write replaces a part of row with text. The text begins at column c.
func write(row []rune, c int, text string) {
	if c >= 0 {
		copy(row[c:], []rune(text))
	}
}

// with returns the line with the rune r appended in the style s.
func (l line) with(s style, r rune) line {
	if last := len(l) - 1; l[last].style == s {
		l[last].text += string(r)
		return l
	}
	return append(l, piece{s, string(r)})
}
