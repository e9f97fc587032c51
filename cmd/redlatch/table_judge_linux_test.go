package main

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// judge waits for the end of a cell, and checks its outcome.
func (p *cellPlay) judge() {
	if p.event.signal == syscall.SIGHUP { // the status and the messages have vanished with the terminal
		p.awaitNoProcess()
	} else {
		p.judgeStatus(p.awaitEnd())
		p.judgeLog()
		p.judgeMessages()
	}
	if p.event.signal != syscall.SIGKILL { // the lock of a killed run must expire
		for _, name := range []string{"job", "twin", "inner"} {
			wantFree(p.T, p.server, name)
		}
	}
}

// awaitEnd waits until the caller and all other processes have ended, and returns the caller's status.
func (p *cellPlay) awaitEnd() int {
	if p.caller.place == bareTerminal {
		return p.awaitEndOfSession()
	}
	p.await("the caller's status", func() bool { return len(p.statuses()) > p.stops })
	status := p.statuses()[p.stops]
	if slices.Contains([]int{statusAfter(syscall.SIGTSTP), statusAfter(syscall.SIGTTIN), statusAfter(syscall.SIGTTOU)}, status) {
		p.Fatalf("the caller has stopped unasked, with the status %d", status)
	}
	if p.caller.place == noTerminal {
		p.awaitNoProcess()
		return status
	}
	p.awaitIdle()
	p.session.typeText("exit\n") // a run can print a message after the shell's prompt
	p.awaitEndOfSession()
	return status
}

// awaitEndOfSession waits for the last output of the terminal, and returns the status of its first process.
func (p *cellPlay) awaitEndOfSession() int {
	p.awaitNoProcess()
	<-p.session.ended
	p.session.cmd.Wait()
	status := p.session.cmd.ProcessState.Sys().(syscall.WaitStatus)
	if status.Signaled() {
		return statusAfter(status.Signal())
	}
	return status.ExitStatus()
}

func (p *cellPlay) awaitNoProcess() {
	p.await("the end of all processes", func() bool { return len(p.processes()) == 0 })
}

func (p *cellPlay) judgeStatus(got int) {
	want := p.callerStatus()
	// If SIGINT arrives just as make collects its child, the signal handler of make fails with this message.
	if p.interruptsCaller() && strings.Contains(p.output(), "wait: No child processes") {
		want = failureOfMake(want)
	}
	if got != want {
		p.Errorf("got the status %d, want %d", got, want)
	}
}

func (c cell) callerStatus() int {
	switch {
	case c.event.signal == 0:
		return 0
	case c.interruptsCaller():
		return statusAfter(syscall.SIGINT)
	case c.caller.failure != nil:
		return c.caller.failure(c.failedRunStatus())
	}
	return c.failedRunStatus()
}

func (c cell) failedRunStatus() int {
	switch {
	case c.event.loss:
		return statusLost
	case c.handlesSignal():
		return handlerStatus
	}
	return statusAfter(c.event.signal)
}

func statusAfter(s syscall.Signal) int { return 128 + int(s) }

// interruptsCaller reports whether the event is a Ctrl-C that must end the caller.
func (c cell) interruptsCaller() bool { return c.event.signal == syscall.SIGINT && !c.hidesCtrlC() }

// hidesCtrlC describes a limit. If the job has the terminal without a witness and handles Ctrl-C, the caller receives only
// the job's status.
func (c cell) hidesCtrlC() bool {
	askedLast := c.job.question != noQuestion && !c.caller.pages
	unwatched := c.caller.alone || (c.caller.busy && askedLast)
	return unwatched && c.handlesSignal()
}

// handlesSignal reports whether the job's handler must run exactly once.
func (c cell) handlesSignal() bool { return c.job.cleanup == cleansAtSignal && c.cleansUp() }

// cleansUp reports whether the job must complete a cleanup.
func (c cell) cleansUp() bool {
	switch c.event.signal {
	case 0:
		return c.job.cleanup == cleansAtExit
	case syscall.SIGKILL:
		return false
	case syscall.SIGHUP: // both the shell and the system send it, so it can abort a cleanup even without redlatch
		return false
	}
	return c.job.cleanup != noCleanup
}

func (p *cellPlay) judgeLog() {
	p.wantFromEachJob("finished", p.count("finished"), p.event.signal == 0)
	p.wantFromEachJob("signal", p.count("signal"), p.handlesSignal())
	p.wantFromEachJob("cleaned", p.count("cleaned"), p.cleansUp())
	p.wantFromEachJob("outlived", p.count("outlived"), p.job.leftover)
	if p.interruptsCaller() && p.count("next") > 0 {
		p.Error("the caller has continued after Ctrl-C")
	}
}

// judgeMessages checks that redlatch reports a leftover or a loss if there is one, and nothing else.
func (p *cellPlay) judgeMessages() {
	output := p.output()
	for text, due := range map[string]bool{
		"keeps the lock":   p.job.leftover,
		"the lock is lost": p.event.loss,
		"redlatch: ":       p.job.leftover || p.event.loss,
		"DATA RACE":        false,
	} {
		p.wantFromEachJob(text, strings.Count(output, text), due)
	}
}

// wantFromEachJob checks that a text has occurred once for each job if it is due, and otherwise never.
func (p *cellPlay) wantFromEachJob(text string, got int, due bool) {
	want := 0
	if due {
		want = len(p.locks)
	}
	if got != want {
		p.Errorf("got %q %d times, want %d", text, got, want)
	}
}

func (p *cellPlay) wantHeld() {
	p.Helper()
	for _, name := range p.locks {
		if !p.server.Exists(name) {
			p.Errorf("the lock %s is free while its job runs", name)
		}
	}
}

// count returns how often the log contains a line.
func (p *cellPlay) count(line string) int { return strings.Count(p.read("log"), line+"\n") }

// A shell prints statusMark whenever the caller stops or ends.
const statusMark = "<status $?>"

var statusPattern = regexp.MustCompile(`<status (\d+)>`)

// statuses returns the numbers of all status marks so far.
func (p *cellPlay) statuses() (all []int) {
	for _, match := range statusPattern.FindAllStringSubmatch(p.output(), -1) {
		status, _ := strconv.Atoi(match[1])
		all = append(all, status)
	}
	return all
}

// output returns the text that the processes have printed since the call.
func (p *cellPlay) output() string {
	if p.session == nil {
		return p.read("stderr")
	}
	p.session.mu.Lock()
	defer p.session.mu.Unlock()
	return p.session.output
}

func (p *cellPlay) explainFailure() {
	if p.Failed() {
		p.Logf("the log has %q, and the output is %q", p.read("log"), p.output())
		for _, line := range p.processes() {
			stopped, awake := p.states(line)
			p.Logf("%d stopped, %d awake: %s", stopped, awake, line)
		}
	}
}
