package status

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/survey"
)

func TestAge(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	ago := func(d time.Duration) int64 { return now.Add(-d).UnixMicro() + 3 }
	run := owner.NewSource(owner.WithTime("web-1/42", now.Add(-time.Hour)))
	old := owner.NewSource(owner.WithTime("web-1/42", now.Add(-25*time.Hour)))
	for _, test := range []struct {
		name   string
		value  string
		ttl    time.Duration
		tokens []int64
		want   time.Duration
	}{
		{"the wait does not count", run.Next(), time.Minute, []int64{ago(time.Minute)}, time.Minute},
		{"a server has received the lock later", run.Next(), time.Minute, []int64{ago(time.Second), 0, ago(time.Minute)}, time.Minute},
		{"the counter has expired", run.Next(), time.Minute, []int64{0}, time.Hour},
		{"the server's clock is a little ahead", run.Next(), time.Minute, []int64{ago(-time.Second)}, 0},
		{"the tokens are far ahead", run.Next(), time.Minute, []int64{ago(-time.Hour)}, time.Hour},
		{"the token may be that of an earlier holder", holder, time.Minute, []int64{ago(time.Minute)}, -1},
		{"the holder has no token", run.Next(), time.Minute, []int64{ago(2 * time.Hour)}, time.Hour},
		{"a renewal has created the counter again", old.Next(), time.Minute, []int64{ago(time.Hour)}, 25 * time.Hour},
		{"a reservation", run.Next(), 300 * time.Millisecond, []int64{ago(time.Minute)}, -1},
		{"a retained lock", run.Retained("", 0), time.Minute, []int64{ago(time.Minute)}, -1},
	} {
		if got := ageOf(survey.Lock{Value: test.value, TTL: test.ttl}, test.tokens, now); got.Duration() != test.want {
			t.Errorf("%s: got %v, want %v", test.name, got.Duration(), test.want)
		}
	}
}

func TestStartDelayCountsFromTheToken(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	value := owner.NewSource(owner.WithTime(owner.WithDelay("web-1/42", time.Minute), now.Add(-time.Hour))).Next()
	for held, want := range map[time.Duration]string{10 * time.Second: ", starts its command in 50s", time.Minute: "", time.Hour: ""} {
		if got := ageOf(survey.Lock{Value: value, TTL: time.Minute}, []int64{now.Add(-held).UnixMicro()}, now).startText(); got != want {
			t.Errorf("after %v: got %q, want %q", held, got, want)
		}
	}
}
