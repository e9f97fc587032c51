package external

import (
	"reflect"
	"strings"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/nilable"
	"github.com/redlatch/redlatch/redsync/redis"
)

// This file contains all that the package knows about private fields of the original redsync. The only field of its pools
// is read to find their client. If a later version adds a field, its pools count as pools of an unknown type. Locks still
// exclude each other, but have no wait queue and no WithMinHold, and New no longer notices two pools with the same client.

const redsyncRedis = "github.com/go-redsync/redsync/v4/redis/"

// multiplexing lists the packages of the pools whose commands share connections.
var multiplexing = []string{redsyncRedis + "rueidis", redsyncRedis + "valkeygo"}

// wrapperOf returns the struct that p points to, if p comes from the original redsync.
func wrapperOf(p redis.Pool) (reflect.Value, bool) {
	v := reflect.ValueOf(p)
	if v.Kind() != reflect.Pointer || !strings.HasPrefix(v.Type().Elem().PkgPath(), redsyncRedis) {
		return reflect.Value{}, false
	}
	v = v.Elem()
	return v, v.Kind() == reflect.Struct && v.NumField() == 1
}

// clientOf returns a value that identifies the client in a result of wrapperOf, or nil if that client is nil. The second
// result contains the clients that [driver.UnwrapAny] has found.
func clientOf(wrapper reflect.Value) (id any, own []any) {
	client := wrapper.Field(0)
	if client.Kind() == reflect.Interface {
		client = client.Elem()
	}
	switch {
	case nilable.IsNilValue(client):
		return nil, nil
	case client.Kind() == reflect.Pointer:
		id = reflect.NewAt(client.Type().Elem(), client.UnsafePointer()).Interface()
	default:
		id = wrapper.Interface()
	}
	return id, driver.UnwrapAny(client)
}
