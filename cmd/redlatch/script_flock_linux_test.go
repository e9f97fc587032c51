package main

import (
	"fmt"
	"strings"
	"testing"
)

// An outcome is what a script has left when the next holder has had its turn.
type outcome struct {
	status         int
	stdout, stderr string
	next           string // the contents of the file "result", as the next holder has read them
	daemons        int    // the number of processes "sleep 700"
}

// A scriptTest is a script for bash, and the outcome that it has with both flock(1) and redlatch.
type scriptTest struct {
	name, script string
	call         string // a command line in which %s runs the script under the lock; by default, "%s"
	want         outcome
}

var scriptTests = []scriptTest{
	{name: "pipeline", script: `seq 100000 | sort -rn | head -n 1; yes | head -n 1; echo "${PIPESTATUS[@]}"`, want: outcome{stdout: "100000\ny\n141 0\n"}},
	{name: "failing pipeline", script: `set -eo pipefail; (echo no >&2; exit 3) | cat; echo unreached`, want: outcome{status: 3, stderr: "no\n"}},
	{name: "log", script: `exec > >(sleep 0.2; tee result) 2>&1; echo first; echo last >&2`, want: outcome{stdout: "first\nlast\n", next: "first\nlast\n"}},
	{name: "archive", script: `seq 3 | tee >(sleep 0.2; gzip >result) >/dev/null`, want: outcome{next: "1\n2\n3\n"}},
	{name: "archive of a failed script", script: `echo one > >(sleep 0.2; gzip >result); exit 4`, want: outcome{status: 4, next: "one\n"}},
	{name: "timeout in time", script: `timeout 600 sh -c 'echo step; exit 5'`, want: outcome{status: 5, stdout: "step\n"}},
	{name: "timeout", script: `timeout 0.1 sleep 600`, want: outcome{status: 124}},
	{name: "timeout in the background", script: `timeout 600 sh -c 'sleep 0.2; echo late >result' &`, want: outcome{next: "late\n"}},
	{name: "trap on exit", script: `sleep 600 & trap "kill -KILL $!; echo tidied" EXIT; disown; exit 2`, want: outcome{status: 2, stdout: "tidied\n"}},
	{name: "trap on a signal", script: `trap 'echo caught; exit 6' TERM; kill $$`, want: outcome{status: 6, stdout: "caught\n"}},
	{name: "death by a signal", script: `kill -KILL $$`, want: outcome{status: 137}},
	{name: "xargs", script: `seq 4 | xargs -P 4 -I N sh -c 'echo N; test N != 3' | sort; exit "${PIPESTATUS[1]}"`, want: outcome{status: 123, stdout: "1\n2\n3\n4\n"}},
	{name: "make", script: `make -s -j 2 meeting`, want: outcome{stdout: "met\n"}},
	{name: "the jobs of an outer make", script: `make -s meeting`, call: `make -s -j 2 outer LOCKED="%s"`, want: outcome{stdout: "met\n"}},
	{name: "jobs with wait", script: `echo one & wait; (exit 7) & wait $!`, want: outcome{status: 7, stdout: "one\n"}},
	{name: "jobs without wait", script: `(sleep 0.2; echo late | tee result) &`, want: outcome{stdout: "late\n", next: "late\n"}},
	{name: "job control", script: `set -m; (sleep 0.2; echo late >result) &`, want: outcome{next: "late\n"}},
	{name: "nohup", script: `nohup sh -c 'sleep 0.2; echo late' >result 2>&1 &`, want: outcome{next: "late\n"}},
	{name: "daemon", script: `setsid sleep 700 3>&- &`, want: outcome{daemons: 1}}, // flock passes its lock as descriptor 3
	{name: "daemon that leaves a zombie", script: `(sleep 0.1 & exec setsid sleep 700) 3>&- &`, want: outcome{daemons: 1}},
	{name: "piped input", script: `read -r first; echo "$first"; wc -l`, call: `seq 100000 | %s`, want: outcome{stdout: "1\n99999\n"}},
	{name: "unread input", script: `read -r first`, call: `seq 3 | { %s; cat; }`, want: outcome{stdout: "2\n3\n"}},
	{name: "closed input", script: `cat; echo done`, call: `%s <&-`, want: outcome{stdout: "done\n"}},
	{name: "output without a reader", script: `exec yes`, call: `set -o pipefail; %s | head -n 1`, want: outcome{status: 141, stdout: "y\n"}},
	{name: "further descriptor", script: `echo five >&5`, call: `%s 5>result`, want: outcome{next: "five\n"}},
	{name: "umask and limits", script: `umask; ulimit -n`, call: `umask 027; ulimit -Sn 200; %s`, want: outcome{stdout: "0027\n200\n"}},
	{name: "ignored hangup", script: `kill -HUP $$ $PPID; echo alive`, call: `nohup %s`, want: outcome{stdout: "alive\n"}},
	{name: "helper of a trap", script: `trap '(sleep 0.2; echo late >result) &' EXIT; exit 3`, want: outcome{status: 3, next: "late\n"}},
	{name: "trap below timeout", script: trapBelowTimeout, call: `timeout 600 %s & echo $! >pid; wait $!`, want: outcome{status: 124, next: "tidied\n"}},
	{name: "earlier child", script: `true`, call: `(timeout 700 sleep 700 & exec %s)`, want: outcome{daemons: 1}},
}

// trapBelowTimeout makes the timeout(1) in the file "pid" expire. Its trap survives a second SIGTERM, which a busy machine
// can delay for too long to count as a copy.
const trapBelowTimeout = `trap 'trap "" TERM; sleep 0.2; echo tidied >result; exit' TERM
	until [ -s pid ]; do sleep 0.01; done; kill -ALRM $(cat pid); while :; do sleep 0.01; done 2>/dev/null`

// makefile has a target that needs two jobs at a time, and one that shares its jobs with the command in LOCKED.
const makefile = `meeting: left right
left:
	echo met >pipe
right:
	cat pipe
outer:
	+$(LOCKED)
`

// With -o, the processes that a script leaves continue, and the next holder does not wait for them.
func TestCloseBesideFlock(t *testing.T) {
	for _, lock := range []string{"flock -o lock", "$redlatch run -o --grace 0 job", "$redlatch run -o --grace 0 --once 1 job"} {
		t.Run(lock, func(t *testing.T) {
			t.Parallel()
			test := scriptTest{script: `sleep 700 &`, want: outcome{daemons: 1}}
			if got := test.play(t, lock); got != test.want {
				t.Errorf("got %+v, want %+v", got, test.want)
			}
		})
	}
}

func TestScriptsBesideFlock(t *testing.T) {
	for _, test := range scriptTests {
		for name, lock := range map[string]string{"flock": "flock lock", "redlatch": "$redlatch run --grace 60 --expiry 200 job"} {
			t.Run(test.name+" with "+name, func(t *testing.T) {
				t.Parallel()
				if got := test.play(t, lock); got != test.want {
					t.Errorf("got %+v, want %+v", got, test.want)
				}
			})
		}
	}
}

// play runs the script and then the next holder. Both are arguments of the command lock.
func (test scriptTest) play(t *testing.T, lock string) outcome {
	h := newHost(t, map[string]string{"script": "#!/usr/bin/env bash\n" + test.script, "Makefile": makefile})
	call := lock + " ./script"
	if test.call != "" {
		call = fmt.Sprintf(test.call, call)
	}
	h.start(fmt.Sprintf(`unset MAKEFLAGS MAKELEVEL; exec 3>&-; mkfifo pipe; touch result; { %s; } >stdout 2>stderr; status=$?
		%s gzip -cdf result >next; echo $status >status`, call, lock))
	status := h.number("status")
	h.await("the end of all processes but the daemons", func() bool {
		for _, line := range h.processes() {
			if !strings.HasSuffix(line, "sleep 700") || strings.HasPrefix(line, "setsid") {
				return false
			}
		}
		return h.running("sleep 700") >= test.want.daemons
	})
	return outcome{status, h.read("stdout"), h.read("stderr"), h.read("next"), h.running("sleep 700")}
}
