package main

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
)

func TestPaceCountsOnlyThePeriod(t *testing.T) {
	span := func(began, ended time.Duration) worker.Span {
		return worker.Span{Began: began * time.Millisecond, Ended: ended * time.Millisecond}
	}
	holds := []worker.Span{span(0, 90), span(150, 160), span(590, 600), span(120, 130), span(180, 190)}
	want := pace{perSecond: 6, work: 10 * time.Millisecond, gap: 20 * time.Millisecond}
	if got := paceOf(holds, 100*time.Millisecond, 600*time.Millisecond); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := paceOf(nil, 0, time.Second); got != (pace{}) {
		t.Errorf("got %+v for a library that hangs, want zeros", got)
	}
}
