package scope

import (
	"context"
	"math"
	"testing"
	"time"
)

type key int

const (
	tenant key = iota
	unread
)

func TestOnlyValuesThatWereReadCount(t *testing.T) {
	k := Clients{new(Keys)}
	derived, cancel := context.WithTimeout(k.Watch(t.Context()), time.Hour)
	defer cancel()
	derived.Value(tenant)
	derived.Value(tenant)
	if len(k.all()) != 1 {
		t.Fatalf("got %d keys, want 1", len(k.all()))
	}
	of := func(name string, request int) Scope {
		return k.Of(context.WithValue(context.WithValue(t.Context(), tenant, name), unread, request))
	}
	a := of("a", 1)
	if a != of("a", 2) || a == of("b", 1) || a == k.Of(t.Context()) {
		t.Error("scopes must be equal exactly if the tenants are")
	}
	if ctx := a.Context(); ctx.Value(tenant) != "a" || ctx.Value(unread) != nil || ctx.Done() != nil {
		t.Errorf("got the context %v, want only the tenant", ctx)
	}
}

func TestValuesThatCannotBeCompared(t *testing.T) {
	k := Clients{new(Keys)}
	k.Watch(t.Context()).Value(tenant)
	for _, value := range []any{[]string{"a"}, map[string]int{}, struct{ v any }{[]int{}}, math.NaN()} {
		ctx := context.WithValue(t.Context(), tenant, value)
		s := k.Of(ctx)
		if set := (map[Scope]bool{s: true}); !set[s] || set[k.Of(ctx)] || s.Context().Value(tenant) == nil {
			t.Errorf("%T: want a scope that has the value, and equals only itself", value)
		}
	}
}

func TestTooManyKeys(t *testing.T) {
	k := Clients{new(Keys)}
	for i := range key(1000) {
		k.Watch(t.Context()).Value(i)
	}
	s := k.Of(context.WithValue(t.Context(), key(9), "a"))
	if len(k.all()) > maxKeys+1 || s == k.Of(t.Context()) || s.Context().Value(key(9)) != "a" {
		t.Errorf("got %d keys and the scope %v, want a bounded number, and a scope with the recorded values", len(k.all()), s)
	}
}
