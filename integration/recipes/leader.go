package recipes

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"

	"github.com/redlatch/redlatch"
)

// A Leader reports whether this process is the leader. It is also the handler of the health endpoint.
type Leader struct {
	term atomic.Value // the context of the latest term
}

// Run runs the work in one process at a time, until ctx ends.
func (l *Leader) Run(ctx context.Context, locker *redlatch.Locker, work func(context.Context) error) error {
	return locker.Lead(ctx, "scheduler", func(ctx context.Context) error {
		l.term.Store(ctx)
		return work(ctx) // must return soon after ctx is cancelled
	})
}

// Leads reports whether this process is the leader. The context checks the clock, so this also works after a pause.
func (l *Leader) Leads() bool {
	ctx, ok := l.term.Load().(context.Context)
	return ok && ctx.Err() == nil
}

func (l *Leader) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprintf(w, "{\"leader\": %t}\n", l.Leads())
}
