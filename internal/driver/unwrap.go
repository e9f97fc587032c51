package driver

import (
	"io"
	"reflect"
	"slices"
	"sync"
)

// This file finds the clients in a program's wrapper, and in the adapters of rueidis and valkey-go. It reads private fields,
// but knows none of their names. If it finds no client, commands still pass through the wrapper. Waiting calls then poll,
// and the wrapper counts as a client of its own, with one server and an unknown number of connections.

// maxDepth limits how many fields, pointers and interfaces Unwrap follows in a row, because wrappers can form a cycle.
//
// Exclusion: behind a deeper wrapper, a Ring is not found, so a name that it moves can have two holders.
const maxDepth = 16

// Unwrap returns the library's own clients that client consists of. The library is the package that declares the type
// Own. If client is a wrapper, Unwrap searches its embedded fields and the fields that implement the interface Client.
// It does not find clients in maps, slices or closures.
func Unwrap[Own, Client any](client Client) []any {
	library, iface := reflect.TypeFor[Own]().PkgPath(), reflect.TypeFor[Client]()
	s := search{
		library: func(t reflect.Type) bool { return t.PkgPath() == library },
		follows: func(t reflect.Type) bool {
			return cached(&implements, [2]reflect.Type{t, iface}, func(t [2]reflect.Type) bool { return t[0].Implements(t[1]) })
		},
		accepts: func(c any) bool {
			_, ok := c.(Client)
			return ok
		},
	}
	return s.in(reflect.ValueOf(client), 0, nil)
}

// implements caches whether a type implements an interface, which can have hundreds of methods.
var implements sync.Map

// UnwrapAny is like [Unwrap] for a caller that imports no client library. It searches the embedded fields and the fields
// whose types belong to a supported library. The client can be the value of an unexported field.
func UnwrapAny(client reflect.Value) []any {
	s := search{
		library: func(t reflect.Type) bool { return ofGoRedis(t) || slices.Contains(otherLibraries, t.PkgPath()) },
		accepts: func(c any) bool {
			switch c.(type) {
			case io.Closer, interface{ Close() }:
				return true
			}
			return false
		},
	}
	s.follows = func(t reflect.Type) bool {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		return s.library(t) || slices.Contains(adapters, t.PkgPath())
	}
	return s.in(client, 0, nil)
}

var (
	otherLibraries = []string{"github.com/gomodule/redigo/redis", "github.com/redis/rueidis", "github.com/valkey-io/valkey-go"}
	adapters       = []string{"github.com/redis/rueidis/rueidiscompat", "github.com/valkey-io/valkey-go/valkeycompat"}
)

// A search finds the clients in a wrapper.
type search struct {
	library func(reflect.Type) bool // the struct belongs to the library, so it is not a wrapper
	follows func(reflect.Type) bool // a named field of this type might contain a client
	accepts func(any) bool          // this pointer to a struct of the library is a client
}

// in appends the clients in v to found.
func (s *search) in(v reflect.Value, depth int, found []any) []any {
	switch kind := v.Kind(); {
	case depth > maxDepth:
	case kind == reflect.Pointer, kind == reflect.Interface:
		return s.in(v.Elem(), depth+1, found)
	case kind != reflect.Struct:
	case !s.library(v.Type()):
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.Anonymous || s.follows(field.Type) {
				found = s.in(v.Field(i), depth+1, found)
			}
		}
	case v.CanAddr() && !isBlank(v):
		c := reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Interface() // the field might be unexported
		if s.accepts(c) && !slices.Contains(found, c) {
			return append(found, c)
		}
	}
	return found
}

// Has reports whether one of the clients is a *T.
func Has[T any](clients []any) bool {
	return slices.ContainsFunc(clients, func(c any) bool {
		_, ok := c.(*T)
		return ok
	})
}

// Only returns the only client if it is a *T, or else nil.
func Only[T any](clients []any) *T {
	if len(clients) != 1 {
		return nil
	}
	c, _ := clients[0].(*T)
	return c
}
