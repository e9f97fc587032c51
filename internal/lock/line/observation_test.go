package line

import (
	"fmt"
	"strings"
	"testing"
	"unsafe"
)

func outlive(o *observation) { o.outlived = true }

func TestObservationsAreBounded(t *testing.T) {
	for length, names := range map[int]int{10: 10000, 1000: 1000, 4 * generationBytes: 3} {
		var all observations
		all.record("busy", outlive)
		for i := range names {
			all.open(fmt.Sprint(i, strings.Repeat("x", length)))
			all.open("busy")
		}
		for _, generation := range []map[string]*observation{all.young, all.old} {
			size := 0
			for key := range generation {
				size += observationBytes + len(key)
			}
			if size > generationBytes {
				t.Errorf("names of %d bytes: got %d bytes, want at most %d", length, size, generationBytes)
			}
		}
		if !all.of("busy").outlived {
			t.Errorf("names of %d bytes have displaced a lock that is still in demand", length)
		}
	}
}

func TestObservationHasItsOwnName(t *testing.T) {
	var all observations
	buffer := []byte("one")
	all.record(unsafe.String(&buffer[0], len(buffer)), outlive)
	copy(buffer, "two")
	if !all.of("one").outlived {
		t.Error("the observation was lost when the caller reused the bytes of the name")
	}
}

func TestFreeLockNeedsNoObservation(t *testing.T) {
	l := &Line{clients: []*Shared{{}}}
	l.recordWait("busy", true)
	allocations := testing.AllocsPerRun(10, func() {
		l.busy("free")
		l.recordWait("free", false)
		l.finished("free", Span{}, 0)
	})
	if names := len(l.observations().young); allocations != 0 || names != 1 {
		t.Errorf("got %v allocations and %d names, want 0 and 1", allocations, names)
	}
}
