package driver

import (
	"reflect"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/internal/shared"
	"github.com/redlatch/redlatch/pool"
)

// A State contains the limits and the memory of all pools with the same connections, because a program can create a
// pool for each request. A State must not point to its client.
type State struct {
	Aside    aside.Group
	Refusals pool.Refusals
	Replied  atomic.Bool // the server has replied to a command

	batches  aside.Group
	recovery recoveryState
}

var states shared.Map[State]

// StateOf returns the State for a result of [SharedClient].
func StateOf(sharedClient any) *State { return states.Of(sharedClient) }

// SharedClient implements [pool.Sharer] for a client. The second argument contains the clients that [Unwrap] has found
// in it. Unless there is exactly one, SharedClient returns the client itself.
func SharedClient(client any, own []any) any {
	if len(own) > 1 {
		return client
	}
	if len(own) == 1 {
		client = own[0]
	}
	client = Pipelined(client)
	if connections := connectionsField.of(client); connections != nil {
		return connections
	}
	return client
}

// Pipelined returns the client of a *redis.AutoPipeliner of go-redis. It returns other clients unchanged.
func Pipelined(client any) any {
	if behind := pipelinerField.of(client); behind != nil {
		return behind
	}
	return client
}

var (
	// The methods WithTimeout and WithContext copy a Client, a ClusterClient or a Ring. The copies share this field.
	connectionsField = goRedisField{names: []string{"connPool", "nodes", "sharding", "shards"}}

	pipelinerField = goRedisField{names: []string{"pipeliner"}}
)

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
