package protocol

import (
	"testing"
	"testing/synctest"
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

func TestCopyTakesTheKeyOfTheFirstCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for firstSent, want := range map[time.Time]State{{}: Other, time.Now().Add(-time.Second): Yes} {
			server := &scripted{t: t, replies: []any{found(0, 7000, "v")}}
			req := Request{Op: Acquire, Name: "k", Value: "v", Expiry: 8 * time.Second, Timeout: time.Second, Explain: true, FirstSent: firstSent}
			if a, err := NewRedis(server).Ask(t.Context(), req); a.State != want || err != nil {
				t.Errorf("FirstSent %v: got %v, %v, want %v", firstSent, a.State, err, want)
			}
		}
	})
}
