// Package shared stores state that belongs to a Redis client, and not to one of the Lockers or pools that use the
// client. A program can then create a Locker for each request.
//
// Invariant: the package keeps no client alive. The state of a client is deleted after the client has been garbage
// collected.
package shared

import (
	"reflect"
	"runtime"
	"sync"
	"weak"
)

// A Map contains one T for each client. A T that points to its client keeps the client alive, so it may do that only for
// a limited time. The zero value is ready for use, and is safe for concurrent use.
type Map[T any] struct {
	values sync.Map // from weak.Pointer[byte] to *T
}

// Of returns the T of a client, which is the zero value at first. Only a pointer identifies a client. For any other
// argument, Of returns a new T.
func (m *Map[T]) Of(client any) *T {
	v := reflect.ValueOf(client)
	// Pointers to different values of size zero can be equal.
	if v.Kind() != reflect.Pointer || v.IsNil() || v.Type().Elem().Size() == 0 {
		return new(T)
	}
	address := (*byte)(v.UnsafePointer())
	key := weak.Make(address)
	value, found := m.values.Load(key)
	if !found {
		if value, found = m.values.LoadOrStore(key, new(T)); !found {
			runtime.AddCleanup(address, func(key weak.Pointer[byte]) { m.values.Delete(key) }, key)
		}
	}
	return value.(*T)
}
