package servers

import (
	"strconv"
	"testing"
)

// A server that is starting or stopped does not listen, so its ports look free.
func TestBusPortsAreAssignedOnce(t *testing.T) {
	var e Engine
	assigned := map[int]bool{}
	assign := func(choose func() (string, error), offsets ...int) {
		text, err := choose()
		if err != nil {
			t.Fatal(err)
		}
		port, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, offset := range offsets {
			if assigned[port+offset] {
				t.Fatalf("port %d is assigned to two servers", port+offset)
			}
			assigned[port+offset] = true
		}
	}
	for range 300 {
		assign(e.unusedPort, 0)
		assign(e.reservePort, 0, clusterBus)
	}
}
