package aside

import (
	"sync"
	"time"
)

// A bell wakes the goroutine that waits for a [Goroutine]. Bells are reused, because a new channel and a new timer are a
// large part of the cost of a call.
type bell struct {
	rung     chan struct{} // has room for one signal
	timer    *time.Timer   // rings the bell; nil until it is needed
	reusable bool
}

var bells = sync.Pool{New: func() any { return &bell{rung: make(chan struct{}, 1), reusable: true} }}

// takeBell returns a bell that has not rung. In a bubble of package synctest, whose clock has no monotonic reading, the
// bell is new, because channels and timers must neither enter nor leave a bubble.
func takeBell(now time.Time) *bell {
	if now == now.Round(0) {
		return &bell{rung: make(chan struct{}, 1)}
	}
	return bells.Get().(*bell)
}

func (b *bell) ring() {
	select {
	case b.rung <- struct{}{}:
	default:
	}
}

// ringAfter sets the timer.
func (b *bell) ringAfter(d time.Duration) {
	if b.timer == nil {
		b.timer = time.AfterFunc(d, b.ring)
	} else {
		b.timer.Reset(d)
	}
}

// putBack lets another call use b. Neither the timer nor a task may ring b any more.
func (b *bell) putBack() {
	if b.reusable {
		bells.Put(b)
	}
}
