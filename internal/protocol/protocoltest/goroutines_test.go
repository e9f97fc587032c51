package protocoltest

import "testing"

func TestGoroutines(t *testing.T) {
	end := make(chan struct{})
	go func() { <-end }() // not counted, because it starts before the label is set
	label(t)
	waitUntil(t, func() bool { return goroutines(t) == 1 }) // until the goroutines of an earlier run have ended
	for range 3 {
		go func() { <-end }()
	}
	if got := goroutines(t); got != 4 {
		t.Errorf("got %d goroutines, want this one and three more", got)
	}
	t.Run("another", func(t *testing.T) {
		label(t)
		waitUntil(t, func() bool { return goroutines(t) == 1 }) // the three above still run
	})
	close(end)
}
