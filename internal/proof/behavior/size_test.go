package behavior_test

import (
	"context"
	"strings"
	"testing"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

var mebibyte = strings.Repeat("x", 1<<20)

func doNothing(context.Context) error { return nil }

// wantTooLong checks that a call has failed because of a long text, and has sent nothing.
func wantTooLong(w *locktest.World, err error) {
	w.Helper()
	w.WantErr(err, redlatch.ErrConfig)
	if sent := w.TakeSent(0); err == nil || !strings.Contains(err.Error(), "at most 1 MiB") || len(sent) > 0 {
		w.Errorf("got %.100v and the requests %v, want the limit and no request", err, sent)
	}
}

func TestNameAboveOneMebibyte(t *testing.T) {
	for prefix, name := range map[string]string{"": mebibyte + "x", "p": mebibyte} {
		locktest.Run(t, 1, func(w *locktest.World) {
			ctx, l := w.Context(), w.Locker.With(redlatch.WithPrefix(prefix))
			wantTooLong(w, l.NewMutex(name).Lock(ctx))
			wantTooLong(w, l.NewMutex(name, locktest.DropIn).Lock(ctx))
			wantTooLong(w, l.NewMutex(name, redlatch.WithValue("value")).Unlock(ctx))
			wantTooLong(w, l.Do(ctx, name, doNothing))
			wantTooLong(w, l.DoAll(ctx, []string{"a", name}, doNothing))
			wantTooLong(w, l.Lead(ctx, name, doNothing))
			wantTooLong(w, l.Check(ctx, "a", name).Err())
			_, err := l.Status(ctx, name)
			wantTooLong(w, err)
			err = nil
			for _, err = range l.List(ctx, name) {
			}
			wantTooLong(w, err)
		})
	}
}

func TestOwnerAboveOneMebibyte(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		ctx, long := w.Context(), redlatch.WithOwner(mebibyte+"x")
		wantTooLong(w, w.NewMutex(long).Lock(ctx))
		wantTooLong(w, w.Locker.With(long).Do(ctx, "job", doNothing))
		wantTooLong(w, w.NewMutex(redlatch.WithValue(owner.NewSource(mebibyte+"x").Retained("", 0))).Extend(ctx))
	})
}

// A lock with the longest owner can be handed over.
func TestOwnerOfOneMebibyte(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := w.Lock(redlatch.WithOwner(mebibyte), redlatch.WithExpiry(locktest.Expiry))
		w.Must(w.NewMutex(redlatch.WithValue(m.Value())).Unlock(w.Context()))
		w.WantNoKeys()
	})
}
