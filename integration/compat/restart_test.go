package compat

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// Processes of the last release and of today share a busy lock. The server loses its data during one turn, and new processes join.
func TestMixedFleetThroughARestart(t *testing.T) {
	forEach(t, []version{release, today}, func(t *testing.T, ofHolder version) {
		f := &busyFleet{site: newSite(t, 1)}
		holder := f.join(ofHolder)
		f.join(release)
		f.join(today)
		f.awaitTurns()

		holder.send("stay")
		f.until("a turn that lasts", func() bool { f.read(); return holder.stays })
		must(t, f.nodes[0].Kill())
		must(t, f.nodes[0].Start())
		f.join(release)
		f.join(today)
		// That is the stand-in, or the key of a process that has not waited.
		f.until("a key on the new server", func() bool { return len(f.list(f.nodes[0], "KEYS", "job")) > 0 })
		interrupted := len(holder.turns)
		holder.send("leave")
		f.awaitTurns()

		if holder.turns[interrupted].kept {
			t.Error("got no error from the turn whose key the restart has lost")
		}
		f.wantNoOverlap()
	})
}

// A busyFleet is a set of processes of the program testdata/busy.
type busyFleet struct {
	*site
	members []*busyProcess
}

type busyProcess struct {
	*process
	turns []busyTurn // that it has reported so far
	stays bool       // it has begun a turn that lasts
}

type busyTurn struct {
	kept         bool  // Do has returned nil
	began, ended int64 // in nanoseconds since 1970
}

// join starts a process with the library of v.
func (f *busyFleet) join(v version) *busyProcess {
	source, err := filepath.Abs("testdata/busy/main.go")
	must(f.T, err)
	p := &busyProcess{process: start(f.T, nil, v.build(f.T, "busy", source), f.addresses[0])}
	f.members = append(f.members, p)
	return p
}

// read records the lines that have arrived.
func (f *busyFleet) read() {
	for _, p := range f.members {
		for p.readLine() {
		}
	}
}

// readLine records a line, and reports whether there was one.
func (p *busyProcess) readLine() bool {
	select {
	case line, running := <-p.lines:
		if !running {
			p.t.Fatalf("%v: got %v, want a running process", p.cmd, p.cmd.ProcessState)
		}
		if line == "staying" {
			p.stays = true
			return true
		}
		var result string
		var turn busyTurn
		_, err := fmt.Sscan(line, &result, &turn.began, &turn.ended)
		must(p.t, err)
		turn.kept = result == "kept"
		p.turns = append(p.turns, turn)
		return true
	default:
		return false
	}
}

// awaitTurns returns when each process has kept the lock for several turns that have begun after this call.
func (f *busyFleet) awaitTurns() {
	const enough = 5
	since := time.Now().UnixNano()
	f.until("several turns of each process", func() bool {
		f.read()
		return !slices.ContainsFunc(f.members, func(p *busyProcess) bool { return len(p.keptSince(since)) < enough })
	})
}

// keptSince returns the successful turns that have begun after the given time.
func (p *busyProcess) keptSince(since int64) []busyTurn {
	return slices.DeleteFunc(slices.Clone(p.turns), func(turn busyTurn) bool { return !turn.kept || turn.began < since })
}

// wantNoOverlap checks that no two successful turns have overlapped.
func (f *busyFleet) wantNoOverlap() {
	var kept []busyTurn
	for _, p := range f.members {
		kept = append(kept, p.keptSince(0)...)
	}
	slices.SortFunc(kept, func(a, b busyTurn) int { return cmp.Compare(a.began, b.began) })
	for i, next := range kept[1:] {
		if overlap := time.Duration(kept[i].ended - next.began); overlap > 0 {
			f.Errorf("got a successful turn that began %v before the end of another one", overlap)
		}
	}
}
