package sim

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// A request on a dead connection occupies a pool of one connection until its timeout. The next request then dials.
func TestFullPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(&scenario{
			nodes:     []nodeSpec{{rate: 1}},
			old:       1,
			clients:   []clientSpec{{rate: 1, poolSize: 1}},
			latencies: [][]time.Duration{{time.Millisecond}},
		}, nil)
		w.dropIdle(&fault{kind: dropIdle, connections: 1})
		var events sync.WaitGroup
		events.Go(w.processEvents)
		defer events.Wait()
		defer w.stop()
		l := w.clients[0].links[0]
		send := func(timeout time.Duration) *message {
			defer time.Sleep(time.Millisecond)
			return l.send(t.Context(), timeout, []any{"SET", "lock", "value", "NX", "PX", int64(1000)}, w.now())
		}
		swallowed, impatient, patient := send(2*time.Second), send(time.Second), send(3*time.Second)

		if err := (<-impatient.reply).err; !errors.Is(err, pool.ErrNotSent) {
			t.Errorf("request that found the pool full: got %v, want ErrNotSent", err)
		}
		if err := (<-swallowed.reply).err; !errors.Is(err, pool.ErrNoAnswer) || errors.Is(err, pool.ErrNotSent) {
			t.Errorf("request on the dead connection: got %v, want only ErrNoAnswer", err)
		}
		if err := (<-patient.reply).err; err != nil {
			t.Errorf("request that waited for the connection: got %v, want nil", err)
		}
		time.Sleep(time.Millisecond)
		if got := l.Idle(); got != 1 {
			t.Errorf("idle connections: got %d, want 1", got)
		}
	})
}
