package bubble_test

import (
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/proof/bubble"
)

// childVariable is set in the process that runs the cases, most of which fail on purpose.
const childVariable = "REDLATCH_BUBBLE_CHILD"

func block() { select {} }

func poll() {
	for {
		time.Sleep(time.Minute)
	}
}

// The cases run in this order, so each one also shows that the earlier ones have not ended the process.
var cases = []struct {
	name     string
	f        func(t *testing.T)
	result   string
	want     []string // parts of the output
	unwanted string
}{
	{"fatal", func(t *testing.T) {
		go block()
		go poll()
		t.Fatal("the reason")
	}, "FAIL", []string{"bubble_test.go:", "the reason"}, "goroutines remain"},
	{"leak", func(*testing.T) { go block() }, "FAIL", []string{"goroutines remain", "bubble_test.block"}, "bubble_test.poll"},
	{"many_leaks", func(*testing.T) {
		for range 13 {
			go block()
		}
	}, "FAIL", []string{"and 3 more goroutines"}, "still blocked"},
	{"deadlock", func(*testing.T) { block() }, "FAIL", []string{"still blocked", "bubble_test.block"}, "testing.tRunner"},
	{"endless_wait", func(t *testing.T) {
		go poll()
		t.Error("the reason")
		block()
	}, "FAIL", []string{"the reason", "still blocked", "bubble_test.block"}, "goroutines remain"},
	{"late_error", func(t *testing.T) {
		<-t.Context().Done()
		t.Error("after the limit")
	}, "FAIL", []string{"still blocked", "after the limit"}, "goroutines remain"},
	{"panic", func(*testing.T) {
		go block()
		panic("the reason")
	}, "FAIL", []string{"has panicked: the reason"}, "goroutines remain"},
	{"goexit", func(*testing.T) { runtime.Goexit() }, "FAIL", []string{"has called runtime.Goexit"}, "has panicked"},
	{"skip", func(t *testing.T) { t.Skip("the reason") }, "PASS", []string{"the reason"}, "has panicked"},
	{"cleanup", func(t *testing.T) {
		go func() { <-t.Context().Done() }()
		time.Sleep(11 * time.Hour)
	}, "PASS", nil, "goroutines remain"},
}

func TestFailureEndsOnlyItsTest(t *testing.T) {
	if os.Getenv(childVariable) != "" {
		for _, c := range cases {
			t.Run(c.name, func(t *testing.T) { bubble.Test(t, c.f) })
		}
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), childVariable+"=1")
	raw, err := child.CombinedOutput()
	output := string(raw)
	if child.ProcessState.ExitCode() != 1 || strings.Contains(output, "DATA RACE") {
		t.Fatalf("got %v, want exit status 1 and no data race:\n%s", err, output)
	}
	for _, c := range cases {
		name := t.Name() + "/" + c.name
		if want := "--- " + c.result + ": " + name + " "; !strings.Contains(output, want) {
			t.Errorf("got no line %q in:\n%s", want, output)
		}
		_, log, _ := strings.Cut(output, "=== RUN   "+name+"\n")
		log, _, _ = strings.Cut(log, "=== RUN")
		for _, want := range c.want {
			if !strings.Contains(log, want) {
				t.Errorf("%s: got %q, want it to contain %q", c.name, log, want)
			}
		}
		if strings.Contains(log, c.unwanted) {
			t.Errorf("%s: got %q, want no %q", c.name, log, c.unwanted)
		}
	}
}
