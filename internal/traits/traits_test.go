package traits_test

import (
	"testing"

	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// A released pool has the methods by which the module redsync 0.6.0 describes a foreign pool.
type released struct{ pool.Pool }

func (released) HasQueue() bool { return true }
func (released) Spreads() bool  { return true }

func TestReleasedPoolKeepsItsTraits(t *testing.T) {
	if got, known := traits.Of(released{}); !known || !got.HasQueue || !got.Spreads {
		t.Errorf("got %+v and %v, want a known client with a queue and several servers", got, known)
	}
}

func TestForeignPoolHasNoTraits(t *testing.T) {
	if got, known := traits.Of(struct{ pool.Pool }{}); known || got.HasQueue || got.Spreads {
		t.Errorf("got %+v and %v, want no traits", got, known)
	}
}
