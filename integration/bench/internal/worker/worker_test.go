package worker

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch/integration/bench/internal/peer"
	"github.com/redlatch/redlatch/integration/internal/process"
)

func TestMain(m *testing.M) {
	process.ServeIfWorker(new(Worker))
	os.Exit(m.Run())
}

func TestWorker(t *testing.T) {
	p, err := process.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	proxies, err := process.Call[[]string](p, "Delay", Distance{Servers: []string{miniredis.RunT(t).Addr()}, RoundTrip: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	pings, err := process.Call[[]time.Duration](p, "Ping", Pings{Server: proxies[0], Number: 3})
	if err != nil || len(pings) != 3 || pings[0] < time.Millisecond {
		t.Errorf("got round trips of %v and %v, want 3 of 1 ms or more", pings, err)
	}
	if _, err := process.Call[None](p, "Open", peer.Config{Peer: peer.RedlatchGoRedis, Servers: proxies, Expiry: time.Minute}); err != nil {
		t.Fatal(err)
	}
	times, err := process.Call[Times](p, "Pairs", Pairs{Goroutines: 2, Each: 3})
	if err != nil || len(times.Each) != 6 || times.Each[5] == 0 {
		t.Errorf("got %v, %v, want 6 times", times, err)
	}
	turn, err := process.Call[Turn](p, "Lock", "name")
	if err != nil {
		t.Fatal(err)
	}
	released, err := process.Call[time.Time](p, "Unlock", "name")
	if err != nil || turn.Acquired.Before(turn.Called) || released.Before(turn.Acquired) {
		t.Errorf("got turn %v, released at %v, %v, want times in this order", turn, released, err)
	}
	if _, err := process.Call[None](p, "Open", peer.Config{Peer: "nothing"}); err == nil {
		t.Error("got nil for an unknown peer, want an error")
	}
}

func TestFree(t *testing.T) {
	p, err := process.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := process.Call[None](p, "Open", peer.Config{Peer: peer.RedlatchRedigo, Servers: []string{miniredis.RunT(t).Addr()}, Expiry: time.Minute}); err != nil {
		t.Fatal(err)
	}
	if waited, err := process.Call[int](p, "Free", FreeArgs{All: 10, Contended: 0}); err != nil || waited != 0 {
		t.Errorf("without contention: got %d locks that waited, %v, want none", waited, err)
	}
	if _, err := process.Call[int](p, "Free", FreeArgs{All: 10, Contended: 2}); err != nil {
		t.Error(err)
	}
}

func TestCancelKillsProcess(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	p, err := process.Start(ctx)
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	for { // until the process is dead
		if _, err := process.Call[None](p, "Open", peer.Config{Peer: "nothing"}); err != nil && err.Error() != `Open: unknown peer "nothing"` {
			return
		}
	}
}
