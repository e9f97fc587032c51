package main

import "syscall"

// This file contains the table of TestTable: the callers of redlatch run, its jobs, and the events that meet a job.

// A cell is one combination in the table.
type cell struct {
	caller tableCaller
	job    tableJob
	event  tableEvent
}

func (c cell) String() string { return c.caller.name + "/" + c.job.name + "/" + c.event.name }

// A callerPlace tells where a caller starts.
type callerPlace int

const (
	noTerminal   callerPlace = iota + 1
	bareTerminal             // without an interactive shell, as below ssh -t
	typedInShell
)

// A tableCaller is a command line that runs the file "job". In the line, $lock, $twin and $inner each run a command under
// a lock of their own. The file "next" is the caller's next step.
type tableCaller struct {
	name    string
	place   callerPlace
	line    string
	alone   bool          // the run is the only process of a job of the shell
	busy    bool          // the caller does more than wait, so the job begins in the background
	twins   bool          // two jobs run at the same time
	pages   bool          // a pager reads the terminal while the job works
	failure func(int) int // converts the status of a failed run into the caller's status; nil if they are equal
}

var tableCallers = []tableCaller{
	{name: "cron", place: noTerminal, line: `sh -c '$lock bash job; sh next $?'`},
	{name: "ci", place: noTerminal, line: `bash -o pipefail -c '$lock bash job 2>&1 | tee copy; sh next $?'`},
	{name: "remote", place: bareTerminal, line: `sh -c '$lock bash job; sh next $?'`},
	{name: "typed", place: typedInShell, alone: true, line: `$lock bash job`},
	{name: "loop", place: typedInShell, alone: true, line: `for _ in once; do $lock bash job; sh next $?; done`},
	{name: "bash", place: typedInShell, line: `bash -c '$lock bash job; sh next $?'`},
	{name: "sh", place: typedInShell, line: `sh -c '$lock bash job; sh next $?'`},
	{name: "impatient", place: typedInShell, line: `bash impatient $lock bash job`},
	{name: "tee", place: typedInShell, line: `$lock bash job 2>&1 | tee copy`},
	{name: "script-tee", place: typedInShell, line: `bash -o pipefail -c '$lock bash job 2>&1 | tee copy; sh next $?'`},
	{name: "make", place: typedInShell, line: `make -sk first after`, failure: failureOfMake},
	{name: "xargs", place: typedInShell, line: `xargs $lock bash <<<job`, failure: failureOfXargs},
	{name: "timeout", place: typedInShell, line: `timeout 600 $lock bash job`},
	{name: "nested", place: typedInShell, line: `sh -c '$lock $inner bash job; sh next $?'`},

	{name: "cat", place: typedInShell, busy: true, line: `$lock bash job | cat`},
	{name: "script-cat", place: typedInShell, busy: true, line: `bash -o pipefail -c '$lock bash job | cat; sh next $?'`},
	{name: "pager", place: typedInShell, busy: true, pages: true, line: `$lock bash job | bash pager`},
	{name: "ampersand", place: typedInShell, busy: true, line: `bash -c '$lock bash job & wait $!; sh next $?'`},
	{name: "make-j", place: typedInShell, busy: true, twins: true, line: `make -sk -j 2 first second`, failure: failureOfMake},
	{
		name: "xargs-P", place: typedInShell, busy: true, twins: true, failure: failureOfXargs,
		line: `xargs -P 2 -I NAME $run NAME bash job <names`,
	},
}

func failureOfMake(int) int { return 2 }

func failureOfXargs(status int) int {
	if status == statusAfter(syscall.SIGKILL) {
		return 125
	}
	return 123
}

// callerFiles are the files that the callers use.
var callerFiles = map[string]string{
	"next":     `echo next >>log; exit $1`,
	"names":    "job\ntwin\n",
	"Makefile": "first:\n\t$(lock) bash job\nsecond:\n\t$(twin) bash job\nafter:\n\tsh next 0\n",

	// Like less, the pager survives Ctrl-C.
	"pager": `trap '' INT; read -r; echo pages >>log; read -rs key </dev/tty; echo "paged $key" >>log; exec cat`,

	// Like subprocess.run of Python, this caller kills its child when it is interrupted.
	"impatient": `trap 'kill -KILL $!; exit 130' INT; env --default-signal=INT,QUIT "$@" <&0 & wait $!; sh next $?`,
}

// A jobQuestion tells how a job reads from the terminal before its work.
type jobQuestion int

const (
	noQuestion       jobQuestion = iota
	asksAnywhere                 // in the background, the job stops until it has the terminal
	asksInForeground             // in the background, the job fails or skips its question
)

// A jobCleanup tells when a job cleans up.
type jobCleanup int

const (
	noCleanup jobCleanup = iota
	cleansAtExit
	cleansAtSignal // and then exits with handlerStatus
)

// A tableJob is a script for bash that can use jobFunctions.
type tableJob struct {
	name     string
	script   string
	question jobQuestion
	cleanup  jobCleanup
	epilogue bool // the job differs from the plain one only after its work
	leftover bool // a process outlives the job and the grace period
}

// jobFunctions precede each job. The work and the cleanup last until the test opens their gates, and a signal aborts them.
const jobFunctions = `
pass() { head -c 1 $1 >/dev/null; }
work() { echo output; echo works >>log; pass work && echo finished >>log; }
clean() { echo cleans >>log; pass cleanup && echo cleaned >>log; }
ask() { echo asks >>log; read -r "$@" word </dev/tty && echo "answer $word" >>log; }
handle() { trap 'echo signal >>log; signalled=yes' INT TERM HUP; "$@"; [ $signalled ] || exit 0; clean; exit 3; }
`

const handlerStatus = 3

var tableJobs = []tableJob{
	{name: "plain", script: `work`},
	{name: "trap", cleanup: cleansAtExit, script: `trap clean EXIT; work`},
	{name: "handler", cleanup: cleansAtSignal, script: `handle work`},
	{name: "password", question: asksAnywhere, cleanup: cleansAtSignal, script: `ask -s; handle work`},

	// Like Ansible, this job asks only if its process group is in the foreground.
	{name: "confirm", question: asksInForeground, script: `read -r _ _ _ _ group _ _ front _ </proc/$$/stat
		if [ $group = $front ]; then ask; fi; work`},
	// Like OpenSSL and top, these jobs handle or ignore the signals that would stop them in the background.
	{name: "passphrase", question: asksInForeground, script: `trap 'exit 1' TTIN TTOU; ask -s; work`},
	{name: "monitor", question: asksInForeground, script: `trap '' TTIN TTOU; ask; work`},

	{name: "helper", epilogue: true, cleanup: cleansAtExit, script: `work; exec 3> >(read -r; clean)`},
	{name: "kill-0", epilogue: true, script: `work; trap '' TERM; kill 0`},
	{name: "leftover", epilogue: true, leftover: true, script: `work; (until [ -e announced ]; do sleep 0.01; done; echo outlived >>log) &`},
}

// A tableEvent happens while the job works.
type tableEvent struct {
	name     string
	cause    func(*cellPlay)
	signal   syscall.Signal // the signal that ends the job, or 0 if the job finishes its work
	terminal bool           // the event needs a terminal
	loss     bool           // the event is the loss of the lock
}

var tableEvents = []tableEvent{
	{name: "none", cause: func(*cellPlay) {}},
	{name: "ctrl-c", cause: (*cellPlay).interrupt, signal: syscall.SIGINT, terminal: true},
	{name: "ctrl-z", cause: (*cellPlay).suspendTwice, terminal: true},
	{name: "hangup", cause: (*cellPlay).hangUp, signal: syscall.SIGHUP, terminal: true},
	{name: "term", cause: (*cellPlay).signalRuns, signal: syscall.SIGTERM},
	{name: "kill", cause: (*cellPlay).signalRuns, signal: syscall.SIGKILL},
	{name: "loss", cause: (*cellPlay).deleteLocks, signal: syscall.SIGTERM, loss: true},
}
