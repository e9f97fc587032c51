package scripts

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/memory"
)

// maybeBooks adds a booking to three of four requests. No pause of a random test ends exactly when a booking does.
func maybeBooks(random *rand.Rand, req protocol.Request) protocol.Request {
	if random.IntN(4) > 0 {
		req.Booking = random.Uint64() | 1
		req.BookedFor = []time.Duration{0, 100 * ms, time.Minute, time.Minute}[random.IntN(4)]
	}
	return req
}

// The other random tests seldom reach a grant. Here, three writers contend, and use a new value for each turn.
func TestBookingsAgreeWithMemory(t *testing.T) {
	granted := 0
	for seed := range uint64(4) {
		inVirtualTime(t, func(w *world) {
			random, double := rand.New(rand.NewPCG(seed, 0)), memory.New()
			in, messages := w.listen("in"), make(chan string, 100)
			go double.Listen(w.Context(), "in", func() {}, func(message string) { messages <- message })
			values := []string{"a", "b", "c"}
			for step := range 150 {
				time.Sleep(time.Duration(1+random.IntN(8)) * 7 * ms)
				client := random.IntN(len(values))
				req := contenderRequest(random, values[client], double.Keys()["k"])
				if req.Op == protocol.Release {
					values[client] = fmt.Sprint(step)
				}
				if got, want := outcome(w, w.node, req), outcome(w, double, req); got != want {
					w.Fatalf("seed %d, step %d, %+v:\ngot  %s\nwant %s", seed, step, req, got, want)
				}
				synctest.Wait()
				var want []string
				for len(messages) > 0 {
					want = append(want, <-messages)
				}
				if in.wants(want...); len(want) > 0 && protocol.ParseHandoff(want[0]).Booking != 0 {
					granted++
				}
			}
		})
	}
	if granted < 20 {
		t.Errorf("got %d grants, want at least 20", granted)
	}
}

// contenderRequest returns the next request of the client with the given value, while the key contains holder.
func contenderRequest(random *rand.Rand, value, holder string) protocol.Request {
	req := again(waits(value, "in"))
	req.Listens, req.Expiry = random.IntN(8) > 0, time.Duration(1+random.IntN(3))*10*time.Second
	if leaves := random.IntN(8) == 0; leaves || value == holder && random.IntN(4) > 0 {
		req = handOver(value, "")
		req.Inbox, req.Again, req.RollCall = "in", leaves, random.IntN(8) == 0
	}
	return maybeBooks(random, req)
}
