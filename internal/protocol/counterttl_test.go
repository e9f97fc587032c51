package protocol

import (
	"errors"
	"testing"
	"time"
)

func TestValidateCounterTTL(t *testing.T) {
	for ttl, valid := range map[time.Duration]bool{
		0: true, time.Millisecond: true, MaxCounterTTL: true,
		-time.Second: false, time.Millisecond - 1: false, MaxCounterTTL + 1: false,
	} {
		req := Request{Op: Acquire, Name: "k", Value: "v", Expiry: time.Second, Fenced: true, CounterTTL: ttl}
		if err := req.Validate(); valid && err != nil || !valid && !errors.Is(err, ErrNotSent) {
			t.Errorf("%v: got %v, want valid = %v", ttl, err, valid)
		}
	}
}
