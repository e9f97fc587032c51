package behavior_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/memory"
)

// wantList checks the name, the state and the owner of each lock that List yields.
func wantList(w *locktest.World, l *redlatch.Locker, prefix string, want ...string) {
	w.Helper()
	var got []string
	for s, err := range l.List(w.Context(), prefix) {
		w.Must(err)
		got = append(got, strings.TrimSpace(fmt.Sprint(s.Name, " ", s.State, " ", s.Owner)))
	}
	if !slices.Equal(got, want) {
		w.Errorf("got %q, want %q", got, want)
	}
}

func TestListShowsLocksButNoHelperKeys(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		values := owner.NewSource("me")
		for key, value := range map[string]string{
			"app:b": values.Next(), "app:a": values.Retained("", 0), "app:data": "secret", "other": values.Next(),
			"app:b:redlatch:{app:b}:fence": "1 ", "app:{c}:redlatch-fence": "1 ", "{app:b}:redlatch-fence": "1 ", "{redlatch}:node": "a 0",
		} {
			store(w, key, value, time.Hour, w.All()...)
		}
		wantList(w, w.Locker, "", "app:a retained", "app:b held me", "app:data held", "other held me")
		wantList(w, w.Locker, "app:b", "app:b held me")
		wantList(w, w.Locker.With(redlatch.WithPrefix("app:")), "b", "b held me")
		wantList(w, w.Locker, "app*")
	})
}

// One in 64 of these secrets has the form of a lock's value.
func TestListShowsNoSecretAsOwner(t *testing.T) {
	random := rand.NewChaCha8([32]byte{1})
	locktest.Run(t, 1, func(w *locktest.World) {
		var want []string
		for i := range 1000 {
			secret := make([]byte, 32)
			random.Read(secret)
			before := []string{"Bearer ", "user:", "{SSHA}", "pbkdf2_sha256$600000$salt$"}[i%4]
			store(w, fmt.Sprint(1000+i), before+base64.StdEncoding.EncodeToString(secret), time.Hour, 0)
			want = append(want, fmt.Sprint(1000+i, " held"))
		}
		wantList(w, w.Locker, "", want...)
	})
}

func TestListShowsEachOwner(t *testing.T) {
	for _, text := range []string{"billing:worker-3", "web-1 (pid 7)", `{"pod":"web-1"}`, "BillingWorkerEurope"} {
		locktest.Run(t, 1, func(w *locktest.World) {
			l := w.Locker.With(redlatch.WithOwner(text))
			hold := func(name string, options ...redlatch.Option) *redlatch.Held {
				held, err := l.Hold(w.Context(), name, options...)
				w.Must(err)
				return held
			}
			defer hold(locktest.Name).Release()
			wantStatus(w, w.Locker, redlatch.StateHeld, text)
			wantList(w, w.Locker, locktest.Name, locktest.Name+" held "+text)

			defer hold("permit", redlatch.WithPermits(2)).Release()
			defer hold("permit", redlatch.WithPermits(2)).Release()
			wantList(w, w.Locker, "permit", "permit held "+text, "permit:redlatch:{permit}:permit:1 held "+text)

			value, err := hold("passed").Detach()
			w.Must(err)
			store(w, "passed:message", "password=Sesame&lock="+value, time.Hour, 0)
			wantList(w, w.Locker, "passed", "passed held "+text, "passed:message held")
		})
	}
}

func TestListShowsOnlyOrdinaryOwnersOfEarlierReleases(t *testing.T) {
	for text, listed := range map[string]bool{
		owner.Process(): true, "10.0.0.7:8080": true, "[::1]:443": true, "api": true, "worker-1": true,
		"Bearer abc": false, `{"pod":"web-1"}`: false,
	} {
		locktest.Run(t, 1, func(w *locktest.World) {
			store(w, locktest.Name, text+"/Pf2iQm3kUuOe1mYxZ5xGwA4=", time.Hour, 0)
			wantStatus(w, w.Locker, redlatch.StateHeld, text)
			want := locktest.Name + " held"
			if listed {
				want += " " + text
			}
			wantList(w, w.Locker, "", want)
		})
	}
}

func TestListMergesByQuorum(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		store(w, "majority", "a", time.Hour, 1, 2)
		store(w, "minority", "a", time.Hour, 0)
		store(w, "split", "a", time.Hour, 0)
		store(w, "split", "b", time.Hour, 1)
		w.Faulty[2].Delay(0, 300*time.Millisecond)
		wantList(w, w.Locker, "", "majority held", "split undecided")
		_, joint, _ := w.Upgrade()
		wantList(w, joint, "", "majority held", "minority held", "split undecided")
		w.Faulty[1].Refuse(io.EOF)
		w.Faulty[2].Refuse(io.EOF)
		_, err := observers["List"](w.Context(), w.Locker)
		w.WantErr(err, redlatch.ErrNoQuorum, io.EOF)
	})
}

func TestHungServerCostsListOneTimeoutAtMost(t *testing.T) {
	for _, run := range locktest.Drivers {
		run(t, 3, func(w *locktest.World) {
			var want []string
			for i := range 1000 {
				store(w, fmt.Sprint(1000+i), "a", time.Hour, w.All()...)
				want = append(want, fmt.Sprint(1000+i, " held"))
			}
			w.Faulty[0].Hang()
			w.WantDuration(0, func() { wantList(w, w.Locker, "", want...) })
			store(w, "x", "a", time.Hour, 0, 1)
			store(w, "y", "a", time.Hour, 0, 2)
			want = append(want, "x undecided", "y undecided")
			w.WantDuration(locktest.NodeTimeout, func() { wantList(w, w.Locker, "", want...) })
			w.WantDuration(0, func() { wantList(w, w.Locker, "", want...) })
		})
	}
}

// A largeNode takes ten seconds for a scan, and sends a page each second.
type largeNode struct{ *memory.Node }

func (n largeNode) Scan(ctx context.Context, req protocol.Request, page func([]protocol.Entry)) error {
	for range 10 {
		time.Sleep(time.Second)
		page(nil)
	}
	return n.Node.Scan(ctx, req, page)
}

func TestListWaitsForALongScanThatDecides(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		store(w, "a", "a", time.Hour, 1, 2)
		wantList(w, redlatch.New(w.Nodes[0], w.Nodes[1], largeNode{w.Nodes[2]}), "", "a held")
	})
}

func TestListStopsWithItsContext(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		for _, name := range []string{"a", "b", "c"} {
			store(w, name, "a", time.Hour, 0)
		}
		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		var errs []error
		for _, err := range w.Locker.List(ctx, "") {
			errs = append(errs, err)
			cancel()
		}
		if len(errs) != 2 || errs[0] != nil {
			w.Fatalf("got %v, want one lock and one error", errs)
		}
		w.WantErr(errs[1], context.Canceled)
	})
}
