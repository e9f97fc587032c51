package recipes

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

func TestDoWithBothNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := memory.New()
		ran := false
		err := DoWithBothNames(t.Context(), redlatch.New(server), "job", func(context.Context) error {
			ran = true
			for _, key := range []string{"job", "app:{redlatch}:job"} {
				if err := redlatch.New(server).NewMutex(key).TryLock(t.Context()); !errors.Is(err, redlatch.ErrTaken) {
					t.Errorf("got %v for %s, want ErrTaken", err, key)
				}
			}
			return nil
		})
		if err != nil || !ran {
			t.Errorf("got %v, and the work has run: %v; want nil and true", err, ran)
		}
	})
}
