package peer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// An endingMutex can be extended a limited number of times.
type endingMutex struct {
	mutex
	extensions int
	until      time.Time
}

func (m *endingMutex) Until() time.Time { return m.until }

func (m *endingMutex) Extend() (bool, error) {
	if m.extensions == 0 {
		return false, errTaken
	}
	m.extensions--
	m.until = time.Now().Add(9 * time.Second)
	return true, nil
}

func TestCarefulHolderWorksUntilAnExtensionFails(t *testing.T) {
	type outcome struct {
		worked, validFor time.Duration
		revoked, failed  bool
	}
	for extensions, want := range map[int]outcome{
		0: {worked: 3 * time.Second, validFor: 6 * time.Second, revoked: true, failed: true},
		2: {worked: 9 * time.Second, validFor: 6 * time.Second, revoked: true, failed: true},
		6: {worked: 20 * time.Second, validFor: 7 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			m := &endingMutex{extensions: extensions, until: start.Add(9 * time.Second)}
			var got outcome
			err := extendOrStop(t.Context(), m, 3*time.Second, func(ctx context.Context) error {
				select {
				case <-ctx.Done():
				case <-time.After(20 * time.Second):
				}
				got = outcome{worked: time.Since(start), validFor: time.Until(Until(ctx)), revoked: Revoked(ctx)}
				return nil
			})
			got.failed = errors.Is(err, errNotExtended)
			if got != want {
				t.Errorf("%d extensions: got %+v, want %+v", extensions, got, want)
			}
		})
	}
}
