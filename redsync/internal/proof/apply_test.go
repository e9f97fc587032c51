package proof_test

import (
	"errors"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/redsync"
)

func TestAppliedOptionLeavesNoKey(t *testing.T) {
	for what, option := range map[string]redlatch.Option{
		"a prefix":        redlatch.WithPrefix("x:"),
		"several permits": redlatch.WithPermits(2),
		"readers":         redlatch.WithShared(),
		"nil":             nil,
	} {
		t.Run(what, func(t *testing.T) {
			inWorld(t, 1, func(w *world) {
				m := w.lock()
				redsync.WithRedlatch(option).Apply(m)
				if _, err := m.Extend(); !errors.Is(err, redlatch.ErrConfig) {
					w.Errorf("Extend returned %v, want ErrConfig", err)
				}
				w.wantTrue(m.Unlock())
				if keys := w.nodes[0].Keys(); len(keys) > 0 {
					w.Errorf("got the keys %q after Unlock, want none", keys)
				}
				redsync.WithExpiry(expiry).Apply(m)
				if err := m.Lock(); !errors.Is(err, redlatch.ErrConfig) {
					w.Errorf("Lock returned %v without the refused option, want ErrConfig", err)
				}
			})
		})
	}
}

func TestPrefixAppliedWithoutHeldLock(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		prefix := redsync.WithRedlatch(redlatch.WithPrefix("x:"))
		m := w.lock()
		w.wantTrue(m.Unlock())
		prefix.Apply(m)
		if err := m.Lock(); err != nil || w.nodes[0].Keys()["x:"+name] != m.Value() {
			w.Fatalf("got %v and the keys %q, want a key with the prefix", err, w.nodes[0].Keys())
		}
		heir := w.rs.NewMutex(name, redsync.WithValue(m.Value()), prefix)
		w.wantTrue(heir.Unlock())
	})
}

// The programs of redsync let locks expire on purpose.
func TestPrefixAppliedAfterTheExpiry(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.lock()
		time.Sleep(expiry)
		redsync.WithRedlatch(redlatch.WithPrefix("x:")).Apply(m)
		if err := m.Lock(); err != nil || w.nodes[0].Keys()["x:"+name] != m.Value() {
			w.Errorf("got %v and the keys %q, want a key with the prefix", err, w.nodes[0].Keys())
		}
	})
}
