package rueidis

import (
	"reflect"
	"sync/atomic"
)

// isOpen reports whether the program has not closed the client. Close leaves dedicated connections open, and no method
// reveals a closed client without sending a command. So isOpen reads a private field of both libraries.
//
// A standalone client with replicas or redirects lacks the field. Its subscription lasts for the whole idle timeout.
func (c *commander) isOpen() bool {
	if len(c.client.Own) != 1 {
		return true
	}
	stop := reflect.Indirect(reflect.ValueOf(c.client.Own[0]))
	if stop.Kind() == reflect.Struct {
		stop = stop.FieldByName("stop")
	}
	return stop.Kind() != reflect.Uint32 || !stop.CanAddr() || atomic.LoadUint32((*uint32)(stop.Addr().UnsafePointer())) == 0
}
