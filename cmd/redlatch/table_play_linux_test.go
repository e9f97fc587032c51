package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// A cellPlay acts as the user of one cell.
type cellPlay struct {
	*host
	cell
	session *terminalSession // nil without a terminal
	locks   []string         // one for each job
	stops   int              // how often the user has pressed Ctrl-Z
}

// These are the command lines of the processes that wait at the gates of a job.
const (
	atWork    = "head -c 1 work"
	atCleanup = "head -c 1 cleanup"
)

func (c cell) play(t *testing.T) {
	p := newCellPlay(t, c)
	defer p.explainFailure()
	finishWork := p.gate("work")
	finishCleanup := p.gate("cleanup")

	p.call()
	if c.job.question != noQuestion {
		p.reply("asks", "answer")
	}
	if c.caller.pages {
		p.reply("pages", "paged")
	}
	p.awaitGate("works", atWork)
	p.awaitWitnesses()
	p.wantHeld()

	c.event.cause(p)
	if c.event.signal == 0 {
		finishWork()
	}
	if c.job.leftover {
		p.await("the message about the leftover", func() bool { return strings.Count(p.output(), "keeps the lock") == len(p.locks) })
		p.wantHeld()
		p.touch("announced")
	}
	if c.cleansUp() {
		p.awaitGate("cleans", atCleanup)
		if !c.event.loss {
			p.wantHeld()
		}
	}
	finishCleanup()
	p.judge()
}

func newCellPlay(t *testing.T, c cell) *cellPlay {
	files := maps.Clone(callerFiles)
	files["job"] = jobFunctions + c.job.script
	p := &cellPlay{host: newHost(t, files), cell: c, locks: []string{"job"}}
	if c.caller.twins {
		p.locks = append(p.locks, "twin")
	}
	return p
}

// gate creates a named pipe. Each job can read one byte from the pipe after open is called.
func (p *cellPlay) gate(name string) (open func()) {
	path := filepath.Join(p.dir, name)
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		p.Fatal(err)
	}
	pipe, err := os.OpenFile(path, os.O_RDWR, 0) // does not wait for a reader
	if err != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() { pipe.Close() })
	return func() {
		if _, err := pipe.Write(make([]byte, len(p.locks))); err != nil {
			p.Fatal(err)
		}
	}
}

// call starts the caller.
func (p *cellPlay) call() {
	run := "$redlatch run " + p.flags()
	variables := fmt.Sprintf(`LC_ALL=C MAKEFLAGS= MAKELEVEL= run="%s" lock="%[1]s job" twin="%[1]s twin" inner="%[1]s inner"`, run)
	switch p.caller.place {
	case noTerminal:
		p.start(fmt.Sprintf(`export %s; exec >stderr 2>&1; %s; echo "%s"`, variables, p.caller.line, statusMark))
	case bareTerminal:
		p.session = p.terminal(fmt.Sprintf("export %s; exec %s", variables, p.caller.line))
	case typedInShell:
		p.session = p.shell(fmt.Sprintf(`%s PS1='%s $ '`, variables, statusMark))
		p.session.typeText("set -o pipefail; " + p.caller.line + "\n")
	}
}

// flags returns durations that are short only if the cell must wait for them.
func (c cell) flags() string {
	switch {
	case c.event.loss:
		return "--grace 10 --expiry 24"
	case c.job.leftover:
		return "--grace 0.1 --expiry 200 --node-timeout 20"
	}
	return "--grace 60 --expiry 200 --node-timeout 20"
}

// reply types a word when the log shows the question, and waits until the log shows the receipt with that word.
func (p *cellPlay) reply(question, receipt string) {
	p.awaitLog(question)
	p.session.typeText("word\n")
	p.awaitLog(receipt + " word")
}

func (p *cellPlay) awaitLog(line string) {
	p.await(strconv.Quote(line)+" in the log", func() bool { return p.count(line) > 0 })
}

// awaitGate waits until each job has a process with the given command line. It first waits for the entry in the log,
// because a search for processes costs more.
func (p *cellPlay) awaitGate(entry, line string) {
	p.awaitLog(entry)
	p.await(line, func() bool { return p.running(line) == len(p.locks) })
}

func (p *cellPlay) interrupt() { p.session.typeText(ctrlC) }

func (p *cellPlay) hangUp() { p.session.terminal.Close() }

// suspendTwice also shows that fg restores everything that the next Ctrl-Z needs.
func (p *cellPlay) suspendTwice() {
	front := p.session.foreground()
	for range 2 {
		p.session.typeText(ctrlZ)
		p.stops++
		p.await("the shell's prompt", func() bool { return len(p.statuses()) >= p.stops })
		p.await("the stop of the jobs and their runs", func() bool {
			workers, _ := p.states(atWork)
			_, awake := p.states("bash job")
			return workers == len(p.locks) && awake == 0
		})
		p.session.typeText("fg\n")
		p.await("all processes to resume", func() bool {
			stopped, _ := p.states("")
			return stopped == 0
		})
		p.await("the return of the terminal", func() bool { return p.session.foreground() == front })
	}
}

// signalRuns sends the event's signal to the holders of the locks.
func (p *cellPlay) signalRuns() {
	for _, name := range p.locks {
		value, _ := p.server.Get(name)
		_, afterHost, _ := strings.Cut(value, "/")
		var pid int
		if _, err := fmt.Sscanf(afterHost, "%d/", &pid); err != nil || p.processes()[pid] == "" {
			p.Fatalf("got the value %q, want one that names a process of the cell", value)
		}
		syscall.Kill(pid, p.event.signal)
	}
}

func (p *cellPlay) deleteLocks() {
	for _, name := range p.locks {
		p.server.Del(name)
	}
}
