package demo

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
)

// A summary contains the results of a demo.
type summary struct {
	replicas []replicaState
	overlaps int
	duration time.Duration
}

// err returns an error if turns overlapped, a replica failed, or no replica acquired the lock. If the user has
// interrupted the demo, it is not an error that no replica acquired the lock.
func (s summary) err(interrupted bool) error {
	var errs []error
	if s.overlaps > 0 {
		errs = append(errs, fmt.Errorf("two replicas held the lock at the same time, %s", times(s.overlaps)))
	}
	for i, replica := range s.replicas {
		if replica.failure != "" {
			errs = append(errs, fmt.Errorf("replica %d: %s", i+1, replica.failure))
		}
	}
	if len(s.waits()) == 0 && !interrupted {
		errs = append(errs, s.noTurnError())
	}
	return errors.Join(errs...)
}

// noTurnError returns the error for a demo in which no replica acquired the lock. If a replica has reported the reason,
// the error contains it.
func (s summary) noTurnError() error {
	for i, replica := range s.replicas {
		if replica.lockError != "" {
			return fmt.Errorf("no replica acquired the lock: replica %d: %s", i+1, replica.lockError)
		}
	}
	return errors.New("no replica acquired the lock")
}

func (s summary) print(out io.Writer, p paint) {
	all := s.waits()
	var most int
	var lastWait time.Duration
	for _, replica := range s.replicas {
		most, lastWait = max(most, len(replica.waits)), max(lastWait, replica.lastWait)
	}
	rows := []line{{{dim, fmt.Sprintf(columns, "", "turns", "share", "median wait", "longest wait")}}}
	for i, replica := range s.replicas {
		row := numbers(fmt.Sprintf("replica %d", i+1), replica.waits, replica.lastWait, len(all))
		rows = append(rows, append(row, piece{styleOf(i + 1), "  " + bar(len(replica.waits), most)}))
	}
	rows = append(rows, numbers("total", all, lastWait, len(all)), nil, s.conclusion(len(all)))
	for _, row := range rows {
		fmt.Fprintln(out, strings.TrimRight(p.text(row, 0), " "))
	}
}

func (s summary) conclusion(total int) line {
	count, comment, style := fmt.Sprintf("overlaps: %d", s.overlaps), "no two replicas held the lock at the same time", good
	if s.overlaps > 0 {
		comment, style = "two replicas held the lock at the same time", bad
	}
	l := line{{style, count}, {plain, fmt.Sprintf("   %s in %s, %s", plural(total, "turn"), wording.Duration(s.duration), comment)}}
	lost := 0
	for _, replica := range s.replicas {
		lost += replica.lost
	}
	if lost > 0 {
		l = append(l, piece{bad, fmt.Sprintf("; %s expired during a turn", plural(lost, "lock"))})
	}
	return l
}

// waits returns how long the replicas waited before each turn, in no particular order.
func (s summary) waits() []time.Duration {
	var all []time.Duration
	for _, replica := range s.replicas {
		all = append(all, replica.waits...)
	}
	return all
}

// columns is the format of the table's rows.
const columns = "%-10s %5s %6s %12s %13s"

// numbers returns a row of the table. If a replica exited while it was waiting for the lock, lastWait is how long it
// had waited. That time counts toward the longest wait, but not toward the median.
func numbers(name string, waits []time.Duration, lastWait time.Duration, total int) line {
	share, median, longest := "-", "-", "-"
	if total > 0 {
		share = fmt.Sprintf("%d%%", (100*len(waits)+total/2)/total)
	}
	if len(waits) > 0 {
		sorted := slices.Sorted(slices.Values(waits))
		median = elapsed(sorted[len(sorted)/2], 3)
	}
	if len(waits) > 0 || lastWait > 0 {
		longest = elapsed(slices.Max(append([]time.Duration{lastWait}, waits...)), 3)
	}
	return line{{plain, fmt.Sprintf(columns, name, strconv.Itoa(len(waits)), share, median, longest)}}
}

// bar returns a horizontal bar whose length is proportional to n. The bar has its full length when n == most. The
// length is rounded to an eighth of a column.
func bar(n, most int) string {
	const full = 10
	eighths := (full*8*n + most/2) / max(1, most)
	return strings.Repeat("█", eighths/8) + [...]string{"", "▏", "▎", "▍", "▌", "▋", "▊", "▉"}[eighths%8]
}

func plural(n int, word string) string {
	if n == 1 {
		return "1 " + word
	}
	return fmt.Sprintf("%d %ss", n, word)
}

func times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}
