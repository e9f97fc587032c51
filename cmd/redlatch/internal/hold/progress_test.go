//go:build unix

package hold

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/internal/owner"
)

// The status line includes the time for which the holder has worked before the wait began.
func TestStatusLineShowsAge(t *testing.T) {
	w, held := &waiter{Config: Config{Name: "report-2456s"}}, (3 * time.Hour).Milliseconds()
	l := status.Lock{Verdict: status.Held, Owner: owner.NewSource("web-1/42").From(owner.Bytes{}), Age: status.Age{Held: &held}}
	if got, want := w.describe(l, time.Second), "waiting for report-2456s: held by web-1, process 42 (AAAAAAAA...) for at least 3h"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
