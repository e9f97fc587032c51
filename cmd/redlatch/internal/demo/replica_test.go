package demo

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// A fakeLock counts how often it was acquired and released.
type fakeLock struct {
	valid       time.Duration
	err         error // the error that every release returns
	acquired    int
	released    int
	acquireOnce bool // if set, the lock is granted once, and later attempts block until ctx is done
}

func (l *fakeLock) acquire(ctx context.Context) (time.Time, func() error, error) {
	if l.acquireOnce && l.acquired > 0 {
		<-ctx.Done()
		return time.Time{}, nil, ctx.Err()
	}
	l.acquired++
	return time.Now().Add(l.valid), func() error { l.released++; return l.err }, nil
}

// A parent simulates the parent process of a replica.
type parent struct {
	t        *testing.T
	messages *json.Decoder
	orders   *io.PipeWriter
	ended    chan error
}

// startReplica runs a replica in this process.
func startReplica(t *testing.T, acquire Acquire) *parent {
	in, orders := io.Pipe()
	messages, out := io.Pipe()
	p := &parent{t, json.NewDecoder(messages), orders, make(chan error, 1)}
	go func() {
		p.ended <- Replica(in, out, acquire)
		out.Close()
	}()
	return p
}

// expect reads the next message, checks its kind and returns it.
func (p *parent) expect(say word) message {
	p.t.Helper()
	var m message
	if err := p.messages.Decode(&m); err != nil || m.Say != say {
		p.t.Fatalf("got %+v, %v, want %q", m, err, say)
	}
	return m
}

func (p *parent) send(do word) { json.NewEncoder(p.orders).Encode(order{do}) }

// wait waits until the replica has ended, and returns its error.
func (p *parent) wait() error {
	defer p.orders.Close()
	return <-p.ended
}

func TestReplicaTakesTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lock := &fakeLock{valid: 8 * time.Second}
		p := startReplica(t, lock.acquire)
		for turn := 1; turn <= 3; turn++ {
			p.expect(sayWait)
			if m := p.expect(sayEnter); m.LeftMS != 8000 {
				t.Errorf("got %d ms left, want 8000", m.LeftMS)
			}
			began := time.Now()
			p.send(doGo)
			p.expect(sayLeave)
			if d := time.Since(began); d < minWork || d >= maxWork {
				t.Errorf("got a turn of %v, want one from %v to %v", d, minWork, maxWork)
			}
			synctest.Wait()
			if lock.released != turn-1 {
				t.Errorf("got %d releases before the end of turn %d was confirmed, want %d", lock.released, turn, turn-1)
			}
			p.send(doGo)
		}
		p.expect(sayWait)
		p.expect(sayEnter)
		p.send(doStop)
		p.send(doGo)
		p.expect(sayLeave)
		p.send(doGo)
		p.expect(sayDone)
		if err := p.wait(); err != nil || lock.released != 4 {
			t.Errorf("got %v and %d releases, want nil and 4", err, lock.released)
		}
	})
}

func TestReplicaStopsWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lock := &fakeLock{valid: time.Second, acquireOnce: true, acquired: 1}
		p := startReplica(t, lock.acquire)
		p.expect(sayWait)
		p.send(doStop)
		if m := p.expect(sayDone); m.Error != context.Canceled.Error() {
			t.Errorf("got %q, want the reason why the lock was not acquired", m.Error)
		}
		if err := p.wait(); err != nil {
			t.Errorf("got %v, want nil", err)
		}
	})
}

func TestReplicaReleasesWhenParentDies(t *testing.T) {
	for _, confirmed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			lock := &fakeLock{valid: time.Second}
			in, orders := io.Pipe()
			messages, out := io.Pipe()
			ended := make(chan error, 1)
			go func() { ended <- Replica(in, out, lock.acquire) }()
			p := &parent{t, json.NewDecoder(messages), orders, ended}
			p.expect(sayWait)
			p.expect(sayEnter)
			if confirmed {
				p.send(doGo)
			}
			orders.Close()
			messages.Close()
			if err := <-ended; err == nil || lock.released != 1 {
				t.Errorf("got %v and %d releases, want an error and 1", err, lock.released)
			}
		})
	}
}

func TestReplicaReportsLostLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startReplica(t, (&fakeLock{valid: minWork, err: errors.New("gone")}).acquire)
		p.expect(sayWait)
		p.expect(sayEnter)
		p.send(doGo)
		p.expect(sayLost)
		p.send(doStop)
		p.send(doGo)
		p.expect(sayDone) // after sayLost, the replica must not send sayUnsure, even though the release failed
		p.wait()
	})
}

func TestReplicaReportsUnconfirmedRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startReplica(t, (&fakeLock{valid: time.Second, err: errors.New("redlatch: failed to unlock: gone")}).acquire)
		p.expect(sayWait)
		p.expect(sayEnter)
		p.send(doGo)
		p.expect(sayLeave)
		p.send(doStop)
		p.send(doGo)
		if m := p.expect(sayUnsure); m.Error != "failed to unlock: gone" {
			t.Errorf("got %q, want the error of the release", m.Error)
		}
		p.expect(sayDone)
		p.wait()
	})
}

func TestReplicaFailsIfAcquireFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := errors.New("bad configuration")
		p := startReplica(t, func(context.Context) (time.Time, func() error, error) { return time.Time{}, nil, broken })
		p.expect(sayWait)
		if err := p.wait(); err != broken {
			t.Errorf("got %v, want %v", err, broken)
		}
	})
}
