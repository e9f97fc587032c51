package owner

import (
	"strings"
	"testing"
	"time"
)

func TestWithTime(t *testing.T) {
	at := time.Date(2026, 3, 1, 10, 30, 0, 0, time.FixedZone("", 3600))
	text := WithTime("web-1/4711", at)
	if want := "web-1/4711/since=2026-03-01T09:30:00Z/4711"; text != want {
		t.Errorf("got %s, want %s", text, want)
	}
	for _, value := range []string{NewSource(text).Next(), NewSource(text).Retained("", 0)} {
		if got, _ := Text(value); got != "web-1/4711" || !Time(value).Equal(at) || !strings.HasPrefix(Name(value), "web-1, process 4711 (") {
			t.Errorf("%s: got the text %q, the time %v and the name %q", value, got, Time(value), Name(value))
		}
	}
}

func TestWithDelay(t *testing.T) {
	at := time.Date(2026, 3, 1, 9, 30, 0, 0, time.UTC)
	for d, want := range map[time.Duration]string{
		0:                "web-1/4711/since=2026-03-01T09:30:00Z/4711",
		90 * time.Second: "web-1/4711/delay=1m30s/4711/since=2026-03-01T09:30:00Z/4711",
	} {
		text := WithTime(WithDelay("web-1/4711", d), at)
		value := NewSource(text).Next()
		if got, _ := Text(value); text != want || got != "web-1/4711" || Delay(value) != d || !Time(value).Equal(at) {
			t.Errorf("got %s with the text %q, the delay %v and the time %v, want %s", text, got, Delay(value), Time(value), want)
		}
	}
}

func TestOtherTextsHaveNoTime(t *testing.T) {
	for _, text := range []string{"web-1/4711", "a/since=monday/1", "a/1/since=2026-03-01T09:30:00Z", "a/1/since=2026-03-01T09:30:00Z/2", "a/1/delay=1s", "a/delay=soon/1"} {
		value := NewSource(text).Next()
		if got, _ := Text(value); got != text || !Time(value).IsZero() {
			t.Errorf("%s: got the text %q and the time %v", text, got, Time(value))
		}
	}
}
