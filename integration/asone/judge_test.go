package asone

import (
	"testing"
	"time"
)

const (
	// maxWrongPercent limits the wrong results among all results.
	maxWrongPercent = 2

	// minSuccessPercent is the required share of the successes on one server.
	minSuccessPercent = 75
)

// compare fails the test if the program could tell its servers from one healthy server. Breaches always count, but results
// count only for the calls that began at the given time or later.
func compare(t *testing.T, played, onOneServer *record, from time.Duration) {
	t.Helper()
	if len(played.breaches) > 0 {
		t.Errorf("got %d breaches, want none; the first: %s", len(played.breaches), played.breaches[0])
	}
	if len(onOneServer.breaches) > 0 {
		t.Errorf("got %d breaches on one server, want none; the first: %s", len(onOneServer.breaches), onOneServer.breaches[0])
	}

	got := played.scoreFrom(from)
	want := onOneServer.scoreFrom(from)
	t.Logf("%d successes and %d wrong results; one server has %d and %d", got.successes, got.wrong, want.successes, want.wrong)
	if want.successes == 0 || want.wrong > 0 {
		t.Fatalf("the program does not work on one server: %v", want.firstWrong.err)
	}
	if results := got.successes + got.wrong; 100*got.wrong > maxWrongPercent*results {
		t.Errorf("got %d wrong results of %d, want at most %d %%; the first began at %v: %v",
			got.wrong, results, maxWrongPercent, got.firstWrong.began, got.firstWrong.err)
	}
	if 100*got.successes < minSuccessPercent*want.successes {
		t.Errorf("got %d successes, want at least %d %% of the %d on one server", got.successes, minSuccessPercent, want.successes)
	}
}
