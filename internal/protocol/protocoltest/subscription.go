package protocoltest

import (
	"context"
	"errors"
	"testing"
	"time"
)

// A subscription is a call of Subscribe or Listen in progress.
type subscription struct {
	cancel   context.CancelFunc
	up       chan struct{} // buffered, so that a duplicate confirmation can be detected
	received chan string   // unbuffered, so that the driver waits for the test
	done     chan error
}

func start(t *testing.T, run func(ctx context.Context, up func(), message func(string)) error) *subscription {
	ctx, cancel := context.WithCancel(context.Background())
	s := &subscription{cancel, make(chan struct{}, 1), make(chan string), make(chan error, 1)}
	t.Cleanup(cancel)
	returned := false
	go func() {
		err := run(ctx, func() {
			if returned {
				t.Error("up was called after the return")
			}
			select {
			case s.up <- struct{}{}:
			default:
				t.Error("up was called twice")
			}
		}, func(payload string) {
			if returned {
				t.Errorf("received %q after the return", payload)
			}
			select {
			case s.received <- payload:
			case <-ctx.Done():
			}
		})
		returned = true
		s.done <- err
	}()
	return s
}

// wantUp waits until the subscription is confirmed.
func (s *subscription) wantUp(t *testing.T) {
	t.Helper()
	select {
	case <-s.up:
	case payload := <-s.received:
		t.Fatalf("received %q before the subscription was confirmed", payload)
	case err := <-s.done:
		t.Fatalf("the subscription ended: %v", err)
	case <-time.After(testTimeout):
		t.Fatalf("not subscribed after %v", testTimeout)
	}
}

func (s *subscription) wantMessage(t *testing.T, want string) {
	t.Helper()
	select {
	case got := <-s.received:
		if got != want {
			t.Fatalf("received %q, want %q", got, want)
		}
	case err := <-s.done:
		t.Fatalf("the subscription ended: %v", err)
	case <-time.After(testTimeout):
		t.Fatalf("%q has not arrived after %v", want, testTimeout)
	}
}

// wantEnd waits until Subscribe or Listen returns.
func (s *subscription) wantEnd(t *testing.T, want error) {
	t.Helper()
	select {
	case err := <-s.done:
		if err == nil || want != nil && !errors.Is(err, want) {
			t.Errorf("the call returned %v, want an error that matches %v", err, want)
		}
	case <-time.After(testTimeout):
		t.Fatalf("the call has not returned after %v", testTimeout)
	}
}
