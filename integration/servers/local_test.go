package servers

import (
	"runtime"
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

// Each package of tests has its own Engine, and the packages run at the same time.
func TestEnginesShareNoPort(t *testing.T) {
	var first, second Engine
	port, err := first.unusedPort()
	if err != nil {
		t.Fatal(err)
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	if second.claim(number) {
		t.Errorf("port %d is assigned by two engines", number)
	}
	runtime.KeepAlive(&first) // the garbage collector would close the marker
}
