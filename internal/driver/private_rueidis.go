package driver

import (
	"reflect"
	"sync/atomic"
)

// This file contains all that the drivers know about private parts of rueidis and valkey-go. No method of these libraries
// reveals a closed client without sending a command. The argument "own" comes from [Unwrap] or [UnwrapAny].

// Stopped reports whether a client of rueidis or valkey-go is known to be closed. A standalone client with replicas or
// redirects lacks the field that shows this.
func Stopped(own []any) bool {
	if len(own) != 1 {
		return false
	}
	stop := reflect.Indirect(reflect.ValueOf(own[0]))
	if stop.Kind() == reflect.Struct {
		stop = stop.FieldByName("stop")
	}
	return stop.Kind() == reflect.Uint32 && stop.CanAddr() && atomic.LoadUint32((*uint32)(stop.Addr().UnsafePointer())) != 0
}

// hasRueidis reports whether the only client has the type with the given name. The other libraries have no such names.
func hasRueidis(own []any, name string) bool {
	return len(own) == 1 && reflect.Indirect(reflect.ValueOf(own[0])).Type().Name() == name
}
