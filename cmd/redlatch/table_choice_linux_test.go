package main

import (
	"os"
	"regexp"
	"slices"
	"sync"
	"testing"

	"github.com/redlatch/redlatch/internal/proof/slow"
)

// This file chooses the cells that TestTable plays.

// omissions are the rules that leave cells out of the table, by their reasons.
var omissions = map[string]func(cell) bool{
	"limit: parallel jobs compete for the terminal, so their prompts can stop the caller": func(c cell) bool {
		return c.caller.twins && c.job.question != noQuestion
	},
	"limit: the job of a busy caller begins in the background, where some tools do not ask": func(c cell) bool {
		return c.caller.busy && c.job.question == asksInForeground
	},
	"questions, keys and hangups need a terminal": func(c cell) bool {
		needsTerminal := c.event.terminal || c.job.question != noQuestion
		return needsTerminal && c.caller.place == noTerminal
	},
	"fg needs an interactive shell": func(c cell) bool {
		return c.event.name == "ctrl-z" && c.caller.place == bareTerminal
	},
	"bash cannot suspend a typed loop": func(c cell) bool {
		return c.event.name == "ctrl-z" && c.caller.name == "loop"
	},
	"a script's & makes its command ignore Ctrl-C": func(c cell) bool {
		return c.event.name == "ctrl-c" && c.caller.name == "ampersand"
	},
	"a job that a signal ends does not reach its epilogue": func(c cell) bool {
		return c.job.epilogue && c.event.signal != 0
	},
}

func (c cell) omitted() bool {
	for _, omits := range omissions {
		if omits(c) {
			return true
		}
	}
	return false
}

// A tablePart consists of the cells whose names match a pattern, and of a regular sample of all cells.
type tablePart struct {
	pattern string
	stride  int // the distance between two cells of the sample
}

// fragileCells fail if the job of a waiting caller begins in the background.
const fragileCells = `^(bash|sh|make|tee|script-tee)/(confirm|passphrase|monitor)/none|^impatient/(trap|handler)/ctrl-c`

var (
	usualPart  = tablePart{fragileCells + `|/(password|confirm)/none|/(handler|password)/ctrl-c|/plain/ctrl-[cz]`, 7}
	wholeTable = tablePart{stride: 1}
)

func (p tablePart) cells() (chosen []cell) {
	pattern := regexp.MustCompile(p.pattern)
	for i, c := range allCells() {
		if i%p.stride == 0 || pattern.MatchString(c.String()) {
			chosen = append(chosen, c)
		}
	}
	return chosen
}

func allCells() (cells []cell) {
	for _, caller := range tableCallers {
		for _, job := range tableJobs {
			for _, event := range tableEvents {
				cells = append(cells, cell{caller, job, event})
			}
		}
	}
	return slices.DeleteFunc(cells, cell.omitted)
}

// cellsAtOnce replaces the limit of t.Parallel, because some cells idle for seconds until a renewal finds the lock lost.
const cellsAtOnce = 6

// TestTable plays cells with the names CALLER/JOB/EVENT. With RELEASE=true in the environment, it plays all of them.
func TestTable(t *testing.T) {
	slow.SkipIfShort(t)
	part := usualPart
	if os.Getenv("RELEASE") == "true" {
		part = wholeTable
	}
	var plays sync.WaitGroup
	slots := make(chan struct{}, cellsAtOnce)
	for _, c := range part.cells() {
		slots <- struct{}{}
		plays.Go(func() {
			defer func() { <-slots }()
			t.Run(c.String(), c.play)
		})
	}
	plays.Wait()
}

// The usual part of the table contains each caller, each job and each event.
func TestUsualPartOfTable(t *testing.T) {
	played := make(map[string]bool)
	for _, c := range usualPart.cells() {
		played[c.caller.name] = true
		played[c.job.name] = true
		played[c.event.name] = true
	}
	if want := len(tableCallers) + len(tableJobs) + len(tableEvents); len(played) != want {
		t.Errorf("got the %d names %v, want %d", len(played), played, want)
	}
}
