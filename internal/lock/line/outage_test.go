package line_test

import (
	"context"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// A new call prompts a goroutine that polls for a taken lock. In an outage, a busy program would thus flood its server.
func TestNewCallsPromptNoRequestsInAnOutage(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].Refuse(locktest.ErrDown)
		ctx, cancel := context.WithCancel(w.Context())
		var all []*locktest.Waiter
		for range 200 {
			all = append(all, w.StartLockContext(ctx, w.NewMutex()))
			time.Sleep(5 * time.Millisecond)
		}
		if got := len(w.Faulty[0].Requests()); got > 100 {
			w.Errorf("got %d requests in a second, want at most 100", got)
		}
		cancel()
		for _, g := range all {
			<-g.Done
		}
		w.Faulty[0].Refuse(nil)
	})
}

// A goroutine without a seat sends no last try if the nodes have refused another goroutine. An outage is no such refusal.
func TestGoroutineWithoutASeatReportsAnOutageOfPermits(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].Refuse(locktest.ErrDown)
		two := redlatch.WithPermits(2)
		seated := w.QueueGoroutines(w.Locker, 2, two, redlatch.WithMaxWait(2*time.Second))
		w.WantErr(w.NewMutex(two, redlatch.WithMaxWait(time.Second)).Lock(w.Context()), redlatch.ErrNoQuorum)
		for _, g := range seated {
			<-g.Done
		}
		w.Faulty[0].Refuse(nil)
	})
}
