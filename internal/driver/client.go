package driver

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"time"
)

// This file reads exported fields and methods of the clients of redigo and of all versions of go-redis. It uses reflection,
// because package redsync must do that for the pools of the original redsync without importing these libraries.
//
// The argument of MethodByName must be a constant. Otherwise, the linker keeps every exported method of the program.

// PoolSize returns how many connections to one server a client opens at most. It returns 0 if there is no limit, or if the
// limit is unknown.
func PoolSize(client any) int {
	v := reflect.ValueOf(client)
	switch {
	case v.Kind() != reflect.Pointer || v.IsNil():
		return 0
	case v.Type().Elem().PkgPath() == redigoPath:
		return number(v, "MaxActive")
	case !ofGoRedis(v.Type().Elem()):
		return 0
	}
	options := result(v.MethodByName("Options"))
	size := number(options, "PoolSize")
	if active := number(options, "MaxActiveConns"); active > 0 { // only go-redis 9 has this option
		return min(size, active)
	}
	return size
}

const redigoPath = "github.com/gomodule/redigo/redis"

// Waits reports whether a client has a [PoolSize], and lets further commands wait instead of failing them.
func Waits(client any) bool {
	size := PoolSize(client)
	v := reflect.ValueOf(client)
	switch {
	case size == 0:
		return false
	case v.Type().Elem().PkgPath() == redigoPath:
		return v.Elem().FieldByName("Wait").Bool()
	}
	return size == number(result(v.MethodByName("Options")), "PoolSize") // a lower MaxActiveConns fails commands
}

// KeepsOneConnection reports whether a client of go-redis keeps at most one idle connection to a server.
func KeepsOneConnection(client any) bool {
	size := PoolSize(client)
	if size <= 1 {
		return size == 1
	}
	options := result(reflect.ValueOf(client).MethodByName("Options"))
	return number(options, "MaxIdleConns") == 1
}

// assumedReadTimeout is the shortest default of go-redis.
//
// Exclusion: with a shorter time, a call could release the key of another client with the same generated value.
const assumedReadTimeout = 3 * time.Second

// ReadTimeout returns the read timeout of the first client of go-redis, or else assumedReadTimeout. The clients come from
// [Unwrap] or [UnwrapAny].
func ReadTimeout(clients []any) time.Duration {
	i := slices.IndexFunc(clients, func(c any) bool { return PoolSize(Pipelined(c)) > 0 })
	if i < 0 {
		return assumedReadTimeout
	}
	options := result(reflect.ValueOf(Pipelined(clients[i])).MethodByName("Options"))
	return cmp.Or(numberAs[time.Duration](options, "ReadTimeout"), assumedReadTimeout)
}

// AssumedIdle stands for the number of idle connections if a client does not report it.
const AssumedIdle = 16

// Idle returns the number of idle connections of a client with one server, or AssumedIdle.
func Idle(client any) int {
	if redigo, ok := client.(interface{ IdleCount() int }); ok {
		return Or(redigo.IdleCount, AssumedIdle)
	}
	v := reflect.ValueOf(client)
	if v.Kind() != reflect.Pointer || !ofGoRedis(v.Type().Elem()) || v.Type().Elem().Name() != "Client" {
		return AssumedIdle
	}
	reported := func() int { return number(v.MethodByName("PoolStats").Call(nil)[0], "IdleConns") }
	return Or(reported, AssumedIdle)
}

// Checkouts returns how often a client of go-redis with one server has handed out a connection. It returns 0 if
// the client cannot tell.
func Checkouts(client any) uint32 {
	stats := result(reflect.ValueOf(client).MethodByName("PoolStats"))
	return uint32(number(stats, "Hits") + number(stats, "Misses"))
}

// HasCluster reports whether the clients follow the redirections of a Redis Cluster.
func HasCluster(clients []any) bool {
	return hasGoRedis(clients, "ClusterClient") || hasRueidis(clients, "clusterClient")
}

// HasMultiDB reports whether one of the clients is a MultiDBClient of go-redis, or the AutoPipeliner of one. Such a
// client sends all commands to one of several independent servers, and switches between them.
func HasMultiDB(clients []any) bool { return hasGoRedis(clients, "MultiDBClient") }

// hasGoRedis finds a client by the name of its type, because this package does not import go-redis. The clients
// come from [Unwrap] or [UnwrapAny].
func hasGoRedis(clients []any, name string) bool {
	return slices.ContainsFunc(clients, func(c any) bool {
		t := reflect.TypeOf(Pipelined(c))
		return t.Kind() == reflect.Pointer && t.Elem().Name() == name && ofGoRedis(t.Elem())
	})
}

// reloader returns the function that reloads the slots of a cluster client of go-redis, or nil for other clients.
func reloader(client any) func(context.Context) {
	switch c := client.(type) {
	case interface{ ReloadState(context.Context) }:
		return c.ReloadState
	case interface{ ReloadState() error }: // go-redis 6 and 7, in a pool of the original redsync
		return func(context.Context) { c.ReloadState() }
	}
	return nil
}

// result calls a method without arguments. It returns the zero Value if the method is missing, has another form or panics.
func result(method reflect.Value) reflect.Value {
	if !method.IsValid() || method.Type().NumIn() != 0 || method.Type().NumOut() != 1 {
		return reflect.Value{}
	}
	return Or(func() reflect.Value { return method.Call(nil)[0] }, reflect.Value{})
}

// number returns a field of the struct that v points to. It returns 0 unless the field is a positive integer.
func number(v reflect.Value, name string) int { return numberAs[int](v, name) }

// numberAs is like number, with another type of result.
func numberAs[T int | time.Duration](v reflect.Value, name string) T {
	v = reflect.Indirect(v)
	if v.Kind() != reflect.Struct {
		return 0
	}
	switch field := v.FieldByName(name); {
	case field.CanInt():
		return max(T(field.Int()), 0)
	case field.CanUint():
		return T(field.Uint())
	}
	return 0
}
