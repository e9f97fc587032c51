package driver

import (
	"cmp"
	"reflect"
	"strings"
	"sync"

	"github.com/redlatch/redlatch/internal/chans"
)

// This file contains all that the drivers know about private fields of go-redis. The fields are only read, under
// their mutex if they have one, mainly to find the client behind a copy or behind an AutoPipeliner. If a later version
// renames a field, each function says what is lost.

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
// wrapper of go-redis whose method PoolStats panics.
//
// Without the field, calls through such a client try too few or too many connections if the server is silent.
func SharedIdle(shared any) int {
	if connections, ok := shared.(interface{ IdleLen() int }); ok {
		return Or(connections.IdleLen, AssumedIdle)
	}
	return AssumedIdle
}

// PoolClosed reports whether a Client of go-redis is closed. Otherwise, only a command tells that.
//
// Without the field, a closed client that knows a finished job dials a dead server once a second, until the retention ends.
func PoolClosed(client any) (closed bool) {
	Try(func() {
		field := reflect.ValueOf(original(client)).Elem().FieldByName("closedCh")
		closed = chans.Closed(exposed(field).Interface().(chan struct{}))
	})
	return closed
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
// Nor does the driver notice a MultiDBClient, so native calls accept it, although a lock can have two holders there.
func Pipelined(client any) any {
	if behind := pipelinerField.of(client); behind != nil {
		return behind
	}
	return client
}

// layoutOf returns the present servers of a Ring. No method tells which servers are down, or which ones SetAddrs has set.
//
// Without the fields, as in go-redis 6 and 7, all names fail while the Ring has fewer live servers than it was created with.
// The failure of a server goes unnoticed if SetAddrs has added another one.
func layoutOf(ring any) (l ringLayout) {
	options := reflect.Indirect(result(reflect.ValueOf(ring).MethodByName("Options")))
	if !options.IsValid() { // a zero Ring
		return ringLayout{}
	}
	if Try(func() { l = readLayout(reflect.ValueOf(original(ring)).Elem(), options) }) {
		return l
	}
	Try(func() {
		servers, live := options.FieldByName("Addrs").Len(), ring.(interface{ Len() int }).Len()
		l = ringLayout{servers: servers, live: cmp.Or(live, servers)} // go-redis 6 and 7 report 0 until the first change
	})
	return l
}

// readLayout implements layoutOf. It panics if a field is missing.
func readLayout(sharding, options reflect.Value) ringLayout {
	mu := exposed(sharding.FieldByName("mu")).Addr().Interface().(*sync.RWMutex)
	mu.RLock()
	defer mu.RUnlock()
	l := ringLayout{live: int(sharding.FieldByName("numShard").Int())}
	shards := sharding.FieldByName("shards")
	if shards.IsNil() { // the Ring is closed
		return ringLayout{}
	}
	if shards.Kind() == reflect.Pointer { // go-redis 9
		shards = shards.Elem().FieldByName("m")
	}
	l.servers, l.current = shards.Len(), exposed(sharding.FieldByName("hash")).Interface().(ringHash)
	if !l.partial() {
		return l
	}
	var names []string
	l.clients = make(map[string]reflect.Value)
	for shard := exposed(shards).MapRange(); shard.Next(); { // Seq2 would add reflect.MakeFunc to each program
		name := shard.Key().String()
		names = append(names, name)
		l.clients[name] = shard.Value().Elem().FieldByName("Client")
	}
	l.home = options.FieldByName("NewConsistentHash").Call([]reflect.Value{reflect.ValueOf(names)})[0].Interface().(ringHash)
	return l
}

// exposed returns an unexported field as a value that can be used like an exported one.
func exposed(field reflect.Value) reflect.Value {
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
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
