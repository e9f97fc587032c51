// Package bubble runs a test in virtual time, and keeps its failure from ending the other tests of the package.
//
// Package synctest panics if a goroutine remains in a bubble, and a failed test usually leaves some: calls that wait for
// the lock, renewals and subscriptions. This package abandons such goroutines, because the code that would end them may
// be the code that is broken. An abandoned goroutine never runs again, since the clock of its bubble has stopped.
//
// The package does not depend on the lock, so the internal tests of every layer can import it.
package bubble

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// limit is the longest virtual time that a test may take. Without a limit, a test that waits in vain would never end while
// any goroutine polls or renews a lock.
const limit = 12 * time.Hour

// maxStacks is the highest number of stack traces in a failure message.
const maxStacks = 10

// Test is like [synctest.Test], but reports an ordinary failure of t in these cases:
//
//   - f has not returned after 12 hours of virtual time. The message shows where the goroutines are blocked.
//   - f panics, or calls runtime.Goexit.
//   - Goroutines remain after f and its cleanup functions have returned. If t has already failed, Test reports only
//     the earlier failure.
//
// The limit does not cover cleanup functions, so a cleanup that waits needs a deadline.
func Test(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	var label string // of the bubble
	defer func() {
		t.Helper()
		p := recover()
		if p == nil {
			return
		}
		if err, ok := p.(error); !ok || !strings.HasPrefix(err.Error(), "deadlock: ") { // the runtime exports no type for it
			panic(p)
		}
		if !t.Failed() {
			t.Errorf("goroutines remain after the test:\n\n%s", stacks(label))
		}
		t.FailNow()
	}()
	synctest.Test(t, func(t *testing.T) {
		label = labelOf(string(debug.Stack()))
		t.Cleanup(func() { settle(t) }) // the first one runs last
		supervise(t, label, f)
	})
}

// supervise blocks until f has ended, or the limit has passed. It calls f in a new goroutine, because the clock of a bubble
// stops only when the test's own goroutine returns. A call of t.Fatal or t.Skip in f marks t, and ends that new goroutine.
func supervise(t *testing.T, label string, f func(t *testing.T)) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		returned := false
		defer func() {
			if p := recover(); p != nil {
				t.Errorf("the test has panicked: %v\n\n%s", p, debug.Stack())
			} else if !returned && !t.Failed() && !t.Skipped() {
				t.Errorf("the test has called runtime.Goexit, or has ended a parent test:\n\n%s", debug.Stack())
			}
		}()
		f(t)
		returned = true
	}()
	select {
	case <-done:
	case <-time.After(limit):
		t.Errorf("the test is still blocked after %v of virtual time:\n\n%s", limit, stacks(label))
	}
}

// settle lets the goroutines of a failed test react to the cancellation of t.Context. Package testing panics if one of them
// reports an error after the test has ended.
func settle(t *testing.T) {
	if t.Failed() {
		time.Sleep(time.Nanosecond) // not synctest.Wait, which panics if the test calls it at the same time
	}
}

var labelPattern = regexp.MustCompile(`synctest bubble \d+`)

// labelOf returns the words with which a stack trace names the bubble of its goroutine, or "" outside a bubble.
func labelOf(stack string) string {
	header, _, _ := strings.Cut(stack, "\n")
	return labelPattern.FindString(header)
}

// stacks returns the stack traces of the goroutines in a bubble, without those that only run the bubble. The trace of the
// test function comes first.
func stacks(label string) string {
	var traces []string
	for trace := range strings.SplitSeq(allStacks(), "\n\n") {
		switch {
		case labelOf(trace) != label, strings.Contains(trace, "testing.tRunner("), strings.Contains(trace, "testing.testingSynctestTest("):
		case strings.Contains(trace, "bubble.supervise.func"):
			traces = append([]string{trace}, traces...)
		default:
			traces = append(traces, trace)
		}
	}
	if more := len(traces) - maxStacks; more > 0 {
		traces = append(traces[:maxStacks], fmt.Sprintf("and %d more goroutines", more))
	}
	return strings.Join(traces, "\n\n")
}

// allStacks returns the stack traces of all goroutines, including those that earlier tests have left.
func allStacks() string {
	for size := 1 << 20; ; size *= 2 {
		buf := make([]byte, size)
		if n := runtime.Stack(buf, true); n < size {
			return string(buf[:n])
		}
	}
}
