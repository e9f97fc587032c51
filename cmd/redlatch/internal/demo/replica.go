package demo

import (
	"context"
	"encoding/json"
	"io"
	"math/rand/v2"
	"strings"
	"time"
)

// A replica holds the lock for a time between minWork and maxWork. It then pauses for a time between minPause and
// maxPause.
const (
	minWork, maxWork   = 10 * time.Millisecond, 60 * time.Millisecond
	minPause, maxPause = 10 * time.Millisecond, 30 * time.Millisecond
)

// An Acquire function acquires the lock that the replicas share. It waits until it has acquired the lock, or until ctx
// is done. It returns the time at which the lock expires, and a function that releases the lock.
type Acquire func(ctx context.Context) (until time.Time, release func() error, err error)

// Replica acquires and releases the lock again and again. It stops when it reads an order to stop, or when its input
// ends. At the beginning and at the end of each turn, it writes a message to out and waits for a confirmation. When
// Replica returns, it has released the lock, even if reading or writing has failed.
//
// Replica returns an error if it cannot write to out, or if an attempt to acquire the lock fails before Replica is told
// to stop. Even after Replica returns, a goroutine keeps reading until the input ends.
func Replica(in io.Reader, out io.Writer, acquire Acquire) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	r := &replica{
		out:     json.NewEncoder(out),
		acks:    make(chan struct{}, 1), // a buffer of one is enough, because the replica waits for each confirmation
		acquire: acquire,
	}
	go r.readOrders(in, stop)
	for r.err == nil && ctx.Err() == nil {
		r.turn(ctx)
		sleep(ctx, between(minPause, maxPause))
	}
	if ctx.Err() == nil {
		return r.err
	}
	done := message{Say: sayDone}
	if r.err != nil {
		done.Error = reason(r.err)
	}
	r.err = nil // being told to stop is not a failure
	r.send(done)
	return r.err
}

type replica struct {
	out     *json.Encoder
	acks    chan struct{} // closed at the end of the input
	acquire Acquire
	err     error // the first error
}

// turn acquires the lock, holds it for a while, and releases it.
func (r *replica) turn(ctx context.Context) {
	r.send(message{Say: sayWait})
	until, release, err := r.acquire(ctx)
	if err != nil {
		r.err = err
		return
	}
	r.sendAndWait(message{Say: sayEnter, LeftMS: max(0, time.Until(until).Milliseconds())})
	sleep(ctx, between(minWork, maxWork))
	leave := message{Say: sayLeave}
	if passed(until) {
		leave.Say = sayLost
	}
	r.sendAndWait(leave)
	if err := release(); err != nil && leave.Say != sayLost {
		r.send(message{Say: sayUnsure, Error: reason(err)})
	}
}

// readOrders reads and executes the orders of the parent process. When the input ends, it calls the stop function.
func (r *replica) readOrders(in io.Reader, stop func()) {
	defer close(r.acks)
	defer stop()
	orders := json.NewDecoder(in)
	for {
		var o order
		if orders.Decode(&o) != nil {
			return
		}
		switch o.Do {
		case doGo:
			r.acks <- struct{}{}
		case doStop:
			stop()
		}
	}
}

// send writes a message, and reports whether the write has succeeded.
func (r *replica) send(m message) bool {
	err := r.out.Encode(m)
	if err != nil && r.err == nil {
		r.err = err
	}
	return err == nil
}

// sendAndWait writes a message, and waits until the parent process confirms the message. It stops waiting if the input
// ends.
func (r *replica) sendAndWait(m message) {
	if r.send(m) {
		<-r.acks
	}
}

// reason returns the text of err without the prefix "redlatch: ".
func reason(err error) string { return strings.TrimPrefix(err.Error(), "redlatch: ") }

// passed reports whether the time t has passed on the monotonic clock or on the wall clock. It checks both clocks,
// because the monotonic clock stops while the machine is suspended.
func passed(t time.Time) bool {
	now := time.Now()
	return !now.Before(t) || !now.Round(0).Before(t.Round(0))
}

func between(least, most time.Duration) time.Duration {
	return least + rand.N(most-least)
}

// sleep returns after the duration d, or when ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
