package redsync

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

const (
	// A test ends when each contender has acquired the lock turnsEach times, and all contenders together have acquired
	// it turnsTotal times. The test fails if the contenders need more time than suite.ContentionTimeout.
	turnsEach  = 10
	turnsTotal = 150
)

// A contender is a process that runs the function contend.
type contender struct {
	name string
	in   io.WriteCloser
	cmd  *exec.Cmd
}

// A message is a line that a contender has printed. If ended is true, the contender has ended, and text contains
// everything that it has written to standard error.
type message struct {
	*contender
	text  string
	ended bool
}

// startContender starts a contender, and sends its messages to the channel. It kills the contender when the test ends.
func startContender(t *testing.T, messages chan<- message, name, library string, nodes []*servers.Server) *contender {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{library, "contended"}
	for _, s := range nodes {
		args = append(args, s.Addr())
	}
	c := &contender{name: name, cmd: exec.Command(program, args...)}
	c.cmd.Env = append(os.Environ(), suite.RoleVariable+"=contender")
	var stderr strings.Builder
	c.cmd.Stderr = &stderr
	if c.in, err = c.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := c.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.cmd.Process.Kill() }) // has no effect if the process has ended
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			messages <- message{contender: c, text: lines.Text()}
		}
		c.cmd.Wait()
		messages <- message{contender: c, text: stderr.String(), ended: true}
	}()
	return c
}

// runContenders starts one process for each given library and lets the processes contend for one lock. It returns how
// often each process acquired the lock. It returns an error if two processes hold the lock at the same time, or if the
// processes take too long.
func runContenders(t *testing.T, nodes []*servers.Server, libraries ...string) (map[string]int, error) {
	t.Helper()
	// The channel has room for three messages of each contender. Sending never blocks, because a contender waits for
	// the answer to each message.
	messages := make(chan message, 3*len(libraries))
	var names []string
	for i, library := range libraries {
		name := fmt.Sprintf("%s %d", library, i)
		names = append(names, name)
		startContender(t, messages, name, library, nodes)
	}
	checker := newExclusionChecker()
	enough := func() bool {
		sum := 0
		for _, name := range names {
			if checker.turns[name] < turnsEach {
				return false
			}
			sum += checker.turns[name]
		}
		return sum >= turnsTotal
	}
	limit := time.After(suite.ContentionTimeout)
	for running := len(names); running > 0; {
		select {
		case <-limit:
			return checker.turns, fmt.Errorf("the contenders have not ended after %v", suite.ContentionTimeout)
		case m := <-messages:
			var err error
			switch {
			case m.ended && m.text == "":
				running--
				continue
			case m.ended:
				err = fmt.Errorf("%s: %s", m.name, m.text)
			case m.text == acquired:
				err = checker.acquire(m.name)
			case m.text == releasing:
				err = checker.release(m.name)
			default:
				err = fmt.Errorf("%s has printed the unknown message %q", m.name, m.text)
			}
			if err != nil {
				return checker.turns, err
			}
			answer := proceed
			if m.text == releasing && enough() {
				answer = finish
			}
			fmt.Fprintln(m.in, answer) // fails if the contender has exited, but a later message reports the exit
		}
	}
	return checker.turns, nil
}

// Processes that use redsync and processes that use redlatch contend for one lock. No two processes hold the lock at
// the same time, and each process acquires it.
func TestProcessesOfBothLibrariesContend(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		turns, err := runContenders(t, nodes, "redsync", "redlatch", "redsync", "redlatch")
		if err != nil {
			t.Fatalf("%v; turns: %v", err, turns)
		}
		t.Logf("turns: %v", turns)
		expect.NothingLeft(t, nodes)
	})
}

// If the processes use no lock, the exclusionChecker must detect that their work overlaps.
func TestProcessesWithoutLockAreReported(t *testing.T) {
	turns, err := runContenders(t, nil, "none", "none", "none", "none")
	if err == nil || !strings.Contains(err.Error(), " holds the lock while ") {
		t.Errorf("got %v, turns %v, want an error about two processes that hold the lock at the same time", err, turns)
	}
}
