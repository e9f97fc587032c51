package worker

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/soak"
)

var ours = peer.Default.On(peer.GoRedis)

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
	if _, err := process.Call[None](p, "Open", peer.Config{Peer: ours, Servers: proxies, Expiry: time.Minute}); err != nil {
		t.Fatal(err)
	}
	times, err := process.Call[[]time.Duration](p, "Pairs", Pairs{Peer: ours, Number: 6})
	if err != nil || len(times) != 6 || times[5] == 0 {
		t.Errorf("got %v, %v, want 6 times", times, err)
	}
	if rate, err := process.Call[float64](p, "Rate", RateArgs{Peer: ours, Goroutines: 2, Names: 2, Lasts: time.Millisecond}); err != nil || rate <= 0 {
		t.Errorf("got %v calls per second, %v, want more than 0", rate, err)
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

func TestLoopOutlastsAWaiterThatHangs(t *testing.T) {
	name, calls := peer.Rueidislock.On(peer.Rueidis), 0
	w := &Worker{peers: map[peer.Peer]peer.Do{name: func(ctx context.Context, _ string, work func(context.Context) error) error {
		if calls++; calls == 1 {
			return work(ctx)
		}
		<-ctx.Done()
		return ctx.Err()
	}}}
	var holds []Span
	err := w.Loop(LoopArgs{Peer: name, Hold: time.Millisecond, End: soak.Clock() + 500*time.Millisecond}, &holds)
	if err != nil || len(holds) != 1 || holds[0].Ended-holds[0].Began < time.Millisecond {
		t.Errorf("got %v, %v, want one hold of 1 ms or more", holds, err)
	}
}

func TestLoopAbandonsAReleaseThatHangs(t *testing.T) {
	w := &Worker{peers: map[peer.Peer]peer.Do{ours: func(ctx context.Context, _ string, work func(context.Context) error) error {
		err := work(ctx)
		<-t.Context().Done()
		return err
	}}}
	var holds []Span
	err := w.Loop(LoopArgs{Peer: ours, End: soak.Clock() + 500*time.Millisecond, Abandon: true}, &holds)
	if err != nil || len(holds) != 1 {
		t.Errorf("got %v, %v, want one hold", holds, err)
	}
}

func TestLoopIgnoresOnlyRefusedTries(t *testing.T) {
	errRefused, errRelease := errors.New("refused"), errors.New("the release failed")
	for noWait, want := range map[bool]error{false: errRefused, true: errRelease} {
		calls := 0
		w := &Worker{config: peer.Config{NoWait: noWait}}
		w.peers = map[peer.Peer]peer.Do{ours: func(ctx context.Context, _ string, work func(context.Context) error) error {
			if calls++; calls == 1 {
				return errRefused
			}
			return errors.Join(work(ctx), errRelease)
		}}
		if err := w.Loop(LoopArgs{Peer: ours, End: soak.Clock() + time.Minute}, new([]Span)); !errors.Is(err, want) {
			t.Errorf("NoWait %t: got %v, want %v", noWait, err, want)
		}
	}
}

func TestSeveral(t *testing.T) {
	server := miniredis.RunT(t)
	w := &Worker{config: peer.Config{Peer: ours, Servers: []string{server.Addr()}, Expiry: time.Minute}}
	var times SeveralTimes
	if err := w.Several(SeveralArgs{Names: 3, Rounds: 2}, &times); err != nil || len(times.DoAll) != 2 || len(times.Nested) != 2 || len(times.ObtainMulti) != 2 {
		t.Errorf("got %v, %v, want two times of each kind", times, err)
	}
	if keys := server.Keys(); len(keys) > 0 {
		t.Errorf("got the keys %q, want none", keys)
	}
}
