package scope

import (
	"context"
	"math"
	"runtime"
	"testing"
	"weak"

	"github.com/redlatch/redlatch/internal/proof/texts"
)

func TestScopeHasItsOwnStrings(t *testing.T) {
	type (
		id   string
		user struct {
			number int
			tenant id
			extra  any
			none   error
			pair   [2]string
		}
	)
	k := Clients{new(Keys)}
	k.Watch(t.Context()).Value(tenant)
	for _, valueOf := range []func(string) any{
		func(text string) any { return text },
		func(text string) any { return id(text) },
		func(text string) any { return user{7, id(text), text, nil, [2]string{"", text}} },
	} {
		text, overwrite := texts.Reused("acme")
		s := k.Of(context.WithValue(t.Context(), tenant, valueOf(text)))
		overwrite()
		if got, want := s.Context().Value(tenant), valueOf("acme"); got != want {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
}

// A client stands for the pool of go-redis, or for a hook that points to its client.
type client struct{ connections []int }

func TestKeysKeepNoClientAlive(t *testing.T) {
	for name, keyOf := range map[string]func(*client) any{
		"pointer": func(c *client) any { return c },
		"struct":  func(c *client) any { return struct{ c *client }{c} },
	} {
		var k Keys
		c := &client{make([]int, 1)}
		k.Watch(t.Context()).Value(keyOf(c))
		collected := weak.Make(c)
		runtime.GC()
		if collected.Value() != nil {
			t.Errorf("%s: the client was not collected", name)
		}
		runtime.KeepAlive(&k)
	}
}

// A Redis Cluster has a pool for each server, and new pools after each change.
func TestKeysOfPoolsDoNotFillTheRecord(t *testing.T) {
	k := Clients{new(Keys)}
	for range 2 * maxKeys {
		k.Watch(t.Context()).Value(struct{ c *client }{new(client)})
	}
	if k.Of(t.Context()) != k.Of(context.Background()) {
		t.Error("contexts without values have different scopes")
	}
}

// A hook can look up any key for which the contexts of the standard library return nil.
func TestUnusualKeysHaveNoValue(t *testing.T) {
	for _, key := range []any{nil, (*client)(nil), []string{"a"}, func() {}, struct{ v any }{[]int{}}, math.NaN()} {
		k := Clients{new(Keys)}
		call := k.Begin(context.WithValue(t.Context(), tenant, "a"))
		ctx := k.Watch(call)
		ctx.Value(tenant)
		during := ctx.Value(key)
		call.Keep()
		call.End()
		if after := ctx.Value(key); during != nil || after != nil || ctx.Value(tenant) != "a" {
			t.Errorf("%T: got %v, %v and the tenant %v, want nil, nil and a", key, during, after, ctx.Value(tenant))
		}
	}
}

func TestKeysWithPointersCount(t *testing.T) {
	plain, hook := &struct{ name string }{"tenant"}, new(client)
	k := Clients{new(Keys)}
	k.Watch(t.Context()).Value(plain)
	k.Watch(context.WithValue(t.Context(), hook, "a")).Value(hook)
	for _, key := range []any{plain, hook} {
		if got := k.Of(context.WithValue(t.Context(), key, "b")).Context().Value(key); got != "b" {
			t.Errorf("%T: got %v, want b", key, got)
		}
	}
}
