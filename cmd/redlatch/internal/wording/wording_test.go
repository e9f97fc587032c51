package wording

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
)

func TestDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0:                          "0s",
		400 * time.Microsecond:     "0s",
		23 * time.Millisecond:      "0.023s",
		400 * time.Millisecond:     "0.4s",
		21440 * time.Millisecond:   "21.4s",
		30 * time.Second:           "30s",
		59970 * time.Millisecond:   "1m",
		3582925 * time.Millisecond: "59m43s",
		time.Hour:                  "1h",
		70 * time.Minute:           "1h10m",
		time.Hour + time.Second:    "1h0m1s",
	} {
		if got := Duration(d); got != want {
			t.Errorf("%v: got %s, want %s", d, got, want)
		}
	}
}

func TestStyle(t *testing.T) {
	style := Style
	style.Servers = []string{"a:1", "b-90s:1"}
	const value = "WithGrace 1500ms node #0 context canceled"
	for _, test := range []struct {
		err  error
		want string
	}{
		{message.Errorf("use WithRestartGuard(%v) or longer", time.Hour), "use --restart-guard 1h or longer"},
		{message.Errorf("locks cannot use WithFence here"), "locks cannot use fencing tokens here"},
		{message.Errorf("leave out WithShared"), "leave out --shared"},
		{message.Errorf("the duration of Once is %v", time.Millisecond), "--once is 0.001s"},
		{message.Errorf("leave out WithFence"), "add --no-fence, or use another server"},
		{message.Errorf("leave out WithRestartGuard and use WithStartDelay"), "leave out --restart-guard and use --start-delay"},
		{message.Errorf("use WithStartDelay(%v) or longer", 16*time.Second), "use --start-delay 16s or longer"},
		{message.Errorf(`each name, as WithPrefix("app:{redlatch}:") does`), "each name, as in 'app:{redlatch}:job'"},
		{message.Errorf("the expiry is %v", 100*time.Microsecond), "the expiry is 100µs"},
		{protocol.NotSent(protocol.NoAnswer(400 * time.Millisecond)), "no answer within 0.4s"},
		{protocol.Quarantined(time.Hour), "QUARANTINE the restart guard allows no new locks on this server for another 1h"},
		{message.Errorf("%v: %w", message.Node(1), context.DeadlineExceeded), "b-90s:1: timed out"},
		{message.Errorf("%v: %s", message.Node(2), value), "node #2: " + value},
		{message.Errorf("WithGrace: %w", errors.New(value)), "--grace: " + value},
	} {
		if got := style.Error(test.err); got != test.want {
			t.Errorf("%v: got %s, want %s", test.err, got, test.want)
		}
	}
}
