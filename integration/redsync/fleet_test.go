package redsync

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// defaultTurns is how often each process of a fleet acquires the lock in a round, unless a test changes the number.
const defaultTurns = 8

// A fleet is a group of processes that contend for one lock. Processes can join and leave the fleet while the other
// processes continue.
type fleet struct {
	t        *testing.T
	nodes    []*servers.Server
	messages chan message
	checker  *exclusionChecker
	active   map[string]bool // the running processes; true if the process must exit after it next holds the lock
	joined   int             // number of processes that were started
	ended    int             // number of processes that have ended
	fence    uint64          // the latest fencing token
	turns    int             // how often each process acquires the lock in a round

	measuringSince time.Time     // when startMeasuring was called
	acquiredAt     time.Time     // when the latest holder acquired the lock
	heldTime       time.Duration // how long processes have held the lock since measuringSince
}

func newFleet(t *testing.T, nodes []*servers.Server) *fleet {
	return &fleet{
		t:        t,
		nodes:    nodes,
		messages: make(chan message, 100), // buffered, because processes may still send messages at the end of the test
		checker:  newExclusionChecker(),
		active:   make(map[string]bool),
		turns:    defaultTurns,
	}
}

// join starts another process with the given library, and returns its name.
func (f *fleet) join(library string) string {
	f.t.Helper()
	name := fmt.Sprintf("%s %d", library, f.joined)
	f.joined++
	f.active[name] = false
	startContender(f.t, f.messages, name, library, f.nodes)
	return name
}

// replace starts a process with the given library, and tells the named process to exit after it next holds the lock. It
// then calls f.round and returns the name of the new process.
func (f *fleet) replace(name, library string) string {
	f.t.Helper()
	successor := f.join(library)
	f.active[name] = true
	f.round()
	return successor
}

// stop tells each process to exit after it next holds the lock, and waits until all processes have exited.
func (f *fleet) stop() {
	f.t.Helper()
	for name := range f.active {
		f.active[name] = true
	}
	f.handleMessages("some processes have not ended", func() bool { return f.ended == f.joined })
}

// round waits until each process has acquired and released the lock f.turns times. A process that is marked to exit
// acquires the lock only once more.
func (f *fleet) round() {
	f.t.Helper()
	before := maps.Clone(f.checker.turns)
	done := func() bool {
		for name, last := range f.active {
			if last || f.checker.turns[name] < before[name]+f.turns {
				return false
			}
		}
		return true
	}
	f.handleMessages(fmt.Sprintf("some processes have not had all turns of the round; turns before: %v", before), done)
}

// handleMessages reads and answers the messages of the processes until the callback returns true. The test fails at
// once if f.handle returns an error, for example because two processes hold the lock. If the callback has not returned
// true within suite.ContentionTimeout, the test fails with timeoutMessage.
func (f *fleet) handleMessages(timeoutMessage string, done func() bool) {
	f.t.Helper()
	for limit := time.After(suite.ContentionTimeout); !done(); {
		select {
		case <-limit:
			f.t.Fatalf("after %v %s; turns: %v", suite.ContentionTimeout, timeoutMessage, f.checker.turns)
		case m := <-f.messages:
			if err := f.handle(m); err != nil {
				f.t.Fatalf("%v; turns: %v", err, f.checker.turns)
			}
		}
	}
}

// startMeasuring starts measuring how long processes hold the lock.
func (f *fleet) startMeasuring() { f.measuringSince, f.heldTime = time.Now(), 0 }

// heldShare returns the fraction of the time during which a process held the lock. Only the time since the call of
// startMeasuring counts.
func (f *fleet) heldShare() float64 {
	return float64(f.heldTime) / float64(time.Since(f.measuringSince))
}

// handle passes a message to the exclusionChecker, and sends an answer to the process.
func (f *fleet) handle(m message) error {
	last, active := f.active[m.name]
	answer := proceed
	switch {
	case strings.HasPrefix(m.text, acquired):
		f.acquiredAt = time.Now()
	case m.text == releasing:
		f.heldTime += time.Since(f.acquiredAt)
	}
	switch {
	case m.ended && m.text == "" && !active:
		f.ended++
		return nil
	case m.ended:
		return fmt.Errorf("%s has ended: %s", m.name, m.text)
	case m.text == acquired:
		if err := f.checker.acquire(m.name); err != nil {
			return err
		}
	case strings.HasPrefix(m.text, acquired+" "):
		fence, err := strconv.ParseUint(strings.TrimPrefix(m.text, acquired+" "), 10, 64)
		if err != nil || fence <= f.fence {
			return fmt.Errorf("%s has the fencing token %d (%v) after %d, want a greater one", m.name, fence, err, f.fence)
		}
		f.fence = fence
		if err := f.checker.acquire(m.name); err != nil {
			return err
		}
	case m.text == releasing:
		if err := f.checker.release(m.name); err != nil {
			return err
		}
		if last {
			delete(f.active, m.name)
			answer = finish
		}
	default:
		return fmt.Errorf("%s has printed the unknown message %q", m.name, m.text)
	}
	fmt.Fprintln(m.in, answer) // fails if the process has exited, but a later message reports the exit
	return nil
}

// Processes contend for a lock with redsync. One by one, they are replaced by processes that use the drop-in
// replacement. One of these processes is then replaced by a process that uses redsync again. No two processes hold the
// lock at the same time. Each process acquires the lock, regardless of the libraries that the other processes use.
func TestReplaceProcessesByDropinAndBack(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		f := newFleet(t, nodes)
		var names []string
		for range 4 {
			names = append(names, f.join("redsync"))
		}
		f.round()
		for i, library := range []string{app.RootReplaced, app.AllReplaced, app.RootReplaced, app.AllReplaced} {
			names[i] = f.replace(names[i], library)
		}
		f.replace(names[0], "redsync")
		f.stop()
		t.Logf("turns: %v", f.checker.turns)
		expect.NothingLeft(t, nodes)
	})
}
