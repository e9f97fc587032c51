package proof_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/redsync"
)

// A mutex rejects permits with advice that works.
func TestAdviceForPermits(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		permits := redlatch.WithPermits(2)
		m := w.rs.NewMutex(name, redsync.WithRedlatch(permits))
		for _, err := range []error{m.Lock(), m.TryLock()} {
			if !errors.Is(err, redlatch.ErrConfig) || !strings.Contains(err.Error(), "Redsync.Redlatch()") {
				w.Errorf("got %v, want ErrConfig with the advice to use Redsync.Redlatch", err)
			}
		}
		if err := w.rs.Redlatch().NewMutex(name, permits).Lock(w.Context()); err != nil {
			w.Errorf("with that advice: %v", err)
		}
	})
}
