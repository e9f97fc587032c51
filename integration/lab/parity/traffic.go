package main

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// The ordinary commands of a process, which stand for the rest of a program.
const (
	getInterval = 100 * time.Millisecond
	getTimeout  = 2 * time.Second // longer than the event stall, so that this event alone fails no command

	// More senders would fill the client's pool in a stall, and would hide the connections that the locks open.
	getSenders = 2
)

// A Get records one ordinary command.
type Get struct {
	Latency time.Duration // from the time at which the command was due; at most getTimeout
	Error   string        // empty if the command succeeded in time
}

// unanswered is the record of a command until the command succeeds or fails within getTimeout.
var unanswered = Get{Latency: getTimeout, Error: "no answer before the deadline"}

// traffic sends and records the ordinary commands of a process.
type traffic struct {
	get peer.Getter
	key string

	mu   sync.Mutex
	gets []Get // guarded by mu
}

// run sends a command for each getInterval between start and end, and returns when all commands have returned. The
// schedule does not depend on the answers: the time that a command waits for a sender is part of its latency.
func (t *traffic) run(ctx context.Context, start, end time.Time) {
	n := max(0, int(end.Sub(start)/getInterval))
	t.mu.Lock()
	t.gets = slices.Repeat([]Get{unanswered}, n)
	t.mu.Unlock()

	queue := make(chan int, n) // holds the whole schedule
	for i := range n {
		queue <- i
	}
	close(queue)
	var senders sync.WaitGroup
	for range getSenders {
		senders.Go(func() {
			for i := range queue {
				get := t.send(ctx, start.Add(time.Duration(i)*getInterval))
				t.mu.Lock()
				t.gets[i] = get
				t.mu.Unlock()
			}
		})
	}
	senders.Wait()
}

// send sends a command when it is due. It skips a command whose deadline has passed.
func (t *traffic) send(ctx context.Context, due time.Time) Get {
	time.Sleep(time.Until(due))
	ctx, cancel := context.WithDeadline(ctx, due.Add(getTimeout))
	defer cancel()
	if ctx.Err() != nil {
		return unanswered
	}
	err := t.get(ctx, t.key)
	latency := time.Since(due)
	switch {
	case latency >= getTimeout: // by default, go-redis v9 waits for an answer beyond the deadline
		return unanswered
	case err != nil:
		return Get{Latency: latency, Error: err.Error()}
	}
	return Get{Latency: latency}
}

// records returns a record for each command of the schedule. It is safe to call during run.
func (t *traffic) records() []Get {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.gets)
}
