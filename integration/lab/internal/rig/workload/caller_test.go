package workload

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/integration/soak"
)

// callerWith returns a Caller whose library grants each lock after the given wait, whatever the context says.
func callerWith(wait time.Duration) *Caller {
	return &Caller{
		Do: func(ctx context.Context, _ string, fn func(context.Context) error) error {
			time.Sleep(wait)
			return fn(ctx)
		},
		Nodes:   1,
		Until:   func(context.Context) time.Time { return time.Now().Add(time.Hour) },
		Name:    func(int) string { return "name" },
		MaxWait: time.Minute,
	}
}

func TestLockAfterTheMaximumWaitIsAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := callerWith(time.Hour)
		r.Call(t.Context(), Call{}, func(context.Context) { t.Error("the work has begun") })
		if c := r.Calls()[0]; c.Held || c.Lost || c.Error != errGaveUp.Error() {
			t.Errorf("got %+v, want a failed call", c)
		}
	})
}

func TestMaximumWaitDoesNotLimitTheWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		callerWith(time.Second).Call(t.Context(), Call{}, Working(time.Hour))
		if got, want := time.Since(start), time.Hour+time.Second; got != want {
			t.Errorf("got a call of %v, want %v", got, want)
		}
	})
}

func TestHangUpHasNoDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := callerWith(0)
		r.Demand = Demand{Timeout: time.Second, HangUp: true}
		r.Call(t.Context(), Call{Called: soak.Clock()}, func(ctx context.Context) {
			if _, ok := ctx.Deadline(); ok {
				t.Error("the library receives a deadline")
			}
			<-ctx.Done()
		})
		if c := r.Calls()[0]; !c.Held || c.InTime {
			t.Errorf("got %+v, want interrupted work", c)
		}
	})
}

func TestArrivalWithATimeoutHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := callerWith(0)
		start := soak.Clock()
		plan := Plan{Arrivals: []Arrival{{Hold: 2 * time.Hour, Timeout: time.Hour}}}
		r.Follow(t.Context(), plan, start, start)
		if c := r.Calls()[0]; c.Deadline != start+time.Hour || c.InTime {
			t.Errorf("got %+v, want work that its deadline has interrupted", c)
		}
	})
}

func TestWholeWorkCountsBeyondTheValidity(t *testing.T) {
	for _, whole := range []bool{false, true} {
		r := callerWith(0)
		r.WholeWork = whole
		r.Until = func(context.Context) time.Time { return time.Now().Add(-time.Hour) }
		r.Call(t.Context(), Call{}, func(context.Context) {})
		c := r.Calls()[0]
		if counts := c.Ended >= c.Answered; counts != whole || !c.Lost {
			t.Errorf("WholeWork %t: got %+v, want a lost lock whose work counts only with WholeWork", whole, c)
		}
	}
}
