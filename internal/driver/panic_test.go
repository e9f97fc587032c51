package driver_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A hollow client has the methods of redigo and of a cluster client, and each of them panics.
type hollow struct{ methods }

type methods interface {
	IdleCount() int
	IdleLen() int
	PoolStats() *struct{ Hits, Misses uint32 }
	ReloadState(context.Context)
}

func TestStatisticsThatPanic(t *testing.T) {
	if got := driver.Idle(hollow{}); got != driver.AssumedIdle {
		t.Errorf("Idle: got %d, want %d", got, driver.AssumedIdle)
	}
	if got := driver.SharedIdle(hollow{}); got != driver.AssumedIdle {
		t.Errorf("SharedIdle: got %d, want %d", got, driver.AssumedIdle)
	}
	if got := driver.Checkouts(hollow{}); got != 0 {
		t.Errorf("Checkouts: got %d, want 0", got)
	}
}

func TestReloadThatPanics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r driver.Recovery
		r.Use(hollow{})
		r.Share(new(driver.State))
		a, err := r.Ask(t.Context(), protocol.Request{Detour: true}, func(context.Context, protocol.Request) (protocol.Answer, error) {
			return protocol.Answer{State: protocol.Yes}, nil
		})
		if a.State != protocol.Yes || err != nil {
			t.Errorf("got %v, %v, want Yes", a.State, err)
		}
	})
}

func TestTrialThatPanicsFindsNoObstacle(t *testing.T) {
	var trial driver.Trial
	if err := trial.Run(t.Context(), func(context.Context) error { panic("no dialer") }); err != nil {
		t.Errorf("got %v, want nil", err)
	}
}

func TestShardsThatPanicAreUnsupported(t *testing.T) {
	_, err := driver.Shards(t.Context(), 0, func(context.Context) ([]protocol.Commander, error) { panic("no Nodes") })
	if want := "the client has panicked: no Nodes"; !errors.Is(err, protocol.ErrUnsupported) || err.Error() != want {
		t.Errorf("got %v, want ErrUnsupported with the text %q", err, want)
	}
}

// A mute connection receives nothing. Its other methods panic.
type mute struct{ driver.PubSubConn }

func (mute) Receive(timeout time.Duration) (kind, payload string, err error) {
	time.Sleep(timeout)
	return "", "", context.DeadlineExceeded
}

func TestSubscriptionThatPanics(t *testing.T) {
	for name, test := range map[string]struct {
		conn driver.PubSubConn
		dial time.Duration
		want error
	}{
		"Receive":        {struct{ driver.PubSubConn }{}, 0, protocol.ErrNoNotifications},
		"Ping and Close": {mute{}, 0, pool.ErrClosed},
		"a late Close":   {mute{}, time.Hour, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := subscribe(ctx, func() (driver.PubSubConn, error) {
				time.Sleep(test.dial)
				return test.conn, nil
			})
			if !errors.Is(err, test.want) {
				t.Errorf("%s: got %v, want %v", name, err, test.want)
			}
			time.Sleep(test.dial)
		})
	}
}
