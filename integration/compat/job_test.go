package compat

import (
	"strings"
	"testing"
)

// finishJob runs a job whose key is retained beyond its duration, and keeps that key for the rest of the test.
func (s *site) finishJob(v version) (value string) {
	s.until("a retained key", func() bool { // on a busy machine, the key can expire first
		s.redlatch(v, "run --once 10 job sleep 0.01").succeed()
		value = s.text(s.nodes[0], "EVAL", "redis.call('EXPIRE', KEYS[1], 300) return redis.call('GET', KEYS[1]) or ''", 1, "job")
		return value != ""
	})
	return value
}

// The jobs of the skipping hosts fail, so the status 0 shows that they have not run.
func TestEachVersionSkipsTheJobOfTheOther(t *testing.T) {
	t.Run("upgrade", func(t *testing.T) {
		s := newSite(t, 1)
		s.finishJob(release)
		s.redlatch(today, "run --once 10 -n -E 0 job false").succeed()
	})
	t.Run("roll-back", func(t *testing.T) {
		s := newSite(t, 1)
		if value := s.finishJob(today); !strings.Contains(value, "+tail") {
			t.Errorf("got %q, want a value with a tail", value)
		}
		s.redlatch(release, "run --once 10 -n job false").succeed()
		s.compareReaders(record{read: readStatus, want: "/retained = true"})
	})
}
