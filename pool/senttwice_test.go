package pool

import (
	"testing"
	"time"
)

// A key counts as set by the first attempt even if the server's clock runs twice as fast as the client's clock.
func TestAnswerSentTwiceAllowsForAFastServerClock(t *testing.T) {
	req := Request{Op: Acquire, Name: "k", Value: "v", Expiry: 8 * time.Second}
	for ttl, want := range map[time.Duration]State{7 * time.Second: Yes, 6 * time.Second: Yes, 5990 * time.Millisecond: Other} {
		if a, err := req.AnswerSentTwice(ttl, time.Second); a.State != want || err != nil {
			t.Errorf("time to live %v after one second: got %v, %v, want %v", ttl, a.State, err, want)
		}
	}
}
