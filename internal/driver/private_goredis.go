package driver

import (
	"reflect"
	"strings"
	"sync"
)

// This file contains all that the drivers know about private fields of go-redis. The fields are only read, mainly to
// find the client behind a copy or behind an AutoPipeliner. If a later version renames a field, locks still exclude each
// other, and each function says what is lost.

var (
	// The methods WithTimeout and WithContext copy a Client, a ClusterClient or a Ring. The copies share this field.
	connectionsField = goRedisField{names: []string{"connPool", "nodes", "sharding", "shards"}}

	pipelinerField = goRedisField{names: []string{"pipeliner"}}
)

// original returns a pointer that is equal for all copies of a client of go-redis. It returns other clients unchanged.
//
// Without the field, each copy counts as a client of its own, and has its own subscription and probes.
func original(client any) any {
	if connections := connectionsField.of(client); connections != nil {
		return connections
	}
	return client
}

// SharedIdle returns the number of idle connections behind a result of [SharedClient], or AssumedIdle. It serves a
// client of go-redis whose method PoolStats panics.
//
// Without the field, calls through such a client try too few or too many connections if the server is silent.
func SharedIdle(shared any) int {
	if connections, ok := shared.(interface{ IdleLen() int }); ok {
		return Or(connections.IdleLen, AssumedIdle)
	}
	return AssumedIdle
}

// isBlank reports whether a struct is the zero value of a Client of go-redis. A mock can embed such a value, whose
// methods all panic.
//
// Without the field, creating a pool for such a mock panics.
func isBlank(client reflect.Value) bool {
	base := client.FieldByName("baseClient")
	return base.Kind() == reflect.Pointer && base.IsNil()
}

// Pipelined returns the client of a *redis.AutoPipeliner of go-redis. It returns other clients unchanged.
//
// Without the field, the calls that wait through an AutoPipeliner poll, and the driver does not notice that the client is
// that of a Redis Cluster. Scripts with several keys then use the shared pipelines, and List reads only one master.
// Nor does the driver notice a MultiDBClient, so it accepts the restart guard and the start delay, which cannot work there.
func Pipelined(client any) any {
	if behind := pipelinerField.of(client); behind != nil {
		return behind
	}
	return client
}

// A goRedisField is an unexported field that contains a pointer. Its name depends on the type and the version of a
// client of go-redis.
type goRedisField struct {
	names   []string
	indexes sync.Map // from reflect.Type to []int, which is nil if the type has no such field
}

// of returns the pointer in the field of client, or nil.
func (f *goRedisField) of(client any) any {
	v := reflect.ValueOf(client)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return nil
	}
	index := cached(&f.indexes, v.Type().Elem(), f.find)
	if index == nil {
		return nil
	}
	v, _ = v.Elem().FieldByIndexErr(index)
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return nil
	}
	return reflect.NewAt(v.Type().Elem(), v.UnsafePointer()).Interface()
}

func (f *goRedisField) find(t reflect.Type) []int {
	for _, name := range f.names {
		if field, ok := t.FieldByName(name); ok && ofGoRedis(t) {
			return field.Index
		}
	}
	return nil
}

// ofGoRedis reports whether a version of go-redis declares t.
func ofGoRedis(t reflect.Type) bool {
	return strings.HasPrefix(t.PkgPath(), "github.com/redis/go-redis/") || strings.HasPrefix(t.PkgPath(), "github.com/go-redis/redis")
}

// cached returns compute(key), and stores the result in the cache for later calls.
func cached[K comparable, T any](cache *sync.Map, key K, compute func(K) T) T {
	value, ok := cache.Load(key)
	if !ok {
		value, _ = cache.LoadOrStore(key, compute(key))
	}
	return value.(T)
}
