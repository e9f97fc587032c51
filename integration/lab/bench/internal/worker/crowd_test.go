package worker

import (
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch/integration/lab/internal/process"
)

// runCrowd runs a crowd of three Lockers in a new process, on a new server.
func runCrowd(t *testing.T, hold, lasts time.Duration) CrowdResult {
	t.Helper()
	servers := []string{miniredis.RunT(t).Addr()}
	p, err := process.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	result, err := process.Call[CrowdResult](p, "Crowd", CrowdArgs{Servers: servers, Lockers: 3, Hold: hold, Patience: time.Minute, Lasts: lasts})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestCrowdCountsTurnsAndCommands(t *testing.T) {
	var got CrowdResult
	for lasts := 100 * time.Millisecond; got.Turns < 20 && lasts < time.Minute; lasts *= 2 { // a busy machine needs longer
		got = runCrowd(t, time.Millisecond, lasts)
	}
	if got.Queued != 3 || got.Turns < 20 || got.Commands < got.Turns {
		t.Errorf("got %+v, want a queue of 3, 20 turns or more, and commands for each", got)
	}
}

func TestCrowdEndsAlthoughNoTurnDoes(t *testing.T) {
	const lasts = 50 * time.Millisecond
	if got := runCrowd(t, time.Hour, lasts); got.Turns != 0 || got.Took < lasts {
		t.Errorf("got %+v, want no turn in %v or more", got, lasts)
	}
}
