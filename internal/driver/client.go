package driver

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
)

// This file adapts a Recovery to the clients of redigo and of all versions of go-redis. It uses reflection, because
// package redsync must do that for the pools of the original redsync without importing these libraries.

// Use sets the exported fields of r for the given clients. It ignores clients of unknown types.
func (r *Recovery) Use(clients ...any) {
	var closers []func(context.Context)
	for i, client := range clients {
		switch c := client.(type) {
		case interface{ ReloadState(context.Context) }:
			r.Reload = c.ReloadState
		case interface{ ReloadState() error }: // before go-redis v8
			r.Reload = func(context.Context) { c.ReloadState() }
		}
		v := reflect.ValueOf(client)
		if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct || slices.Contains(clients[:i], client) {
			continue
		}
		kind := cached(&clientKinds, v.Type(), kindOf)
		if kind.poolSize != nil {
			r.PoolSize = kind.poolSize(v)
		}
		if kind.closeIdle != nil {
			closers = append(closers, func(ctx context.Context) { kind.closeIdle(ctx, v) })
		}
	}
	if len(closers) > 0 {
		r.CloseIdle = func(ctx context.Context) {
			for _, closeIdle := range closers {
				closeIdle(ctx)
			}
		}
	}
}

// A clientKind contains the functions for one type of client, because it is slow to look up fields and methods by name.
// Each function may be nil.
type clientKind struct {
	poolSize  func(client reflect.Value) int
	closeIdle func(ctx context.Context, client reflect.Value)
}

// clientKinds caches the results of kindOf.
var clientKinds sync.Map

// kindOf returns the functions for t, which is a pointer to a struct.
func kindOf(t reflect.Type) clientKind {
	switch {
	case t.Elem().PkgPath() == "github.com/gomodule/redigo/redis":
		return clientKind{poolSize: number(t, "MaxActive")}
	case ofGoRedis(t.Elem()):
		return clientKind{poolSize(t), idleCloser(t)}
	}
	return clientKind{}
}

// number returns a function that reads a field of the struct that a value of type t points to. The function returns 0
// unless the field is a positive integer.
func number(t reflect.Type, name string) func(reflect.Value) int {
	field, ok := t.Elem().FieldByName(name)
	if !ok || field.Type.Kind() != reflect.Int {
		return func(reflect.Value) int { return 0 }
	}
	return func(v reflect.Value) int { return max(int(v.Elem().FieldByIndex(field.Index).Int()), 0) }
}

// poolSize returns a function that tells how many connections to one server the options of a client of go-redis allow.
// It returns nil if the type t has no options.
func poolSize(t reflect.Type) func(client reflect.Value) int {
	method, ok := t.MethodByName("Options")
	if !ok {
		return nil
	}
	size, maxActive := number(method.Type.Out(0), "PoolSize"), number(method.Type.Out(0), "MaxActiveConns")
	return func(client reflect.Value) int {
		options := method.Func.Call([]reflect.Value{client})[0]
		if active := maxActive(options); active > 0 {
			return min(size(options), active)
		}
		return size(options)
	}
}

// idleCloser returns a function that implements [Recovery.CloseIdle] for a type of go-redis, or nil. For a client with
// several servers, the function closes the connections to all of them, because a hook might change the server of a lock.
func idleCloser(t reflect.Type) func(context.Context, reflect.Value) {
	if _, ok := connPoolField(t.Elem()); ok {
		return closeIdleOf
	}
	for _, name := range []string{"ForEachMaster", "ForEachShard"} {
		if _, ok := t.MethodByName(name); ok {
			return func(ctx context.Context, client reflect.Value) {
				each := client.MethodByName(name)
				visit := reflect.MakeFunc(each.Type().In(each.Type().NumIn()-1), func(args []reflect.Value) []reflect.Value {
					closeIdleOf(ctx, args[len(args)-1])
					return []reflect.Value{reflect.Zero(reflect.TypeFor[error]())}
				})
				invoke(ctx, each, visit)
			}
		}
	}
	return nil
}

// connPoolField returns the field of a redis.Client that contains its connection pool. Go-redis exports no way to close
// idle connections, so the field is unexported. If a later version changes that field or its methods, connPoolField
// returns false, and probes occupy the idle connections instead.
func connPoolField(t reflect.Type) (reflect.StructField, bool) {
	field, ok := t.FieldByName("connPool")
	if !ok || t.Name() != "Client" || field.Type.Kind() != reflect.Interface {
		return field, false
	}
	get, _ := field.Type.MethodByName("Get")
	remove, _ := field.Type.MethodByName("Remove")
	return field, knownMethods(get.Type, remove.Type) && field.Type.Implements(reflect.TypeFor[idleCounter]())
}

// closeIdleOf closes the idle connections of a *redis.Client.
func closeIdleOf(ctx context.Context, client reflect.Value) {
	field, ok := connPoolField(client.Type().Elem())
	if !ok {
		return
	}
	if p, err := client.Elem().FieldByIndexErr(field.Index); err == nil && !p.IsNil() {
		closeIdle(ctx, reflect.NewAt(field.Type, p.Addr().UnsafePointer()).Elem())
	}
}

type idleCounter interface{ IdleLen() int }

// knownMethods reports whether the methods of a connection pool have the signatures that closeIdle expects.
func knownMethods(get, remove reflect.Type) bool {
	const conn, ctx = "*pool.Conn", "context.Context"
	is := func(method reflect.Type, old, recent string) bool {
		return method != nil && (method.String() == old || method.String() == recent)
	}
	return is(get, "func() ("+conn+", error)", "func("+ctx+") ("+conn+", error)") &&
		is(remove, "func("+conn+", error)", "func("+ctx+", "+conn+", error)")
}

var errSilent = errors.New("redlatch: the server is silent, so the idle connection may be dead")

// closeIdle closes the idle connections of a pool. Hooks for commands do not see that.
func closeIdle(ctx context.Context, p reflect.Value) {
	ctx, cancel := context.WithTimeout(ctx, closeDelay) // the pool dials if another goroutine has taken the last connection
	defer cancel()
	idle := p.Interface().(idleCounter)
	for n := idle.IdleLen(); n > 0 && idle.IdleLen() > 0; n-- {
		got := invoke(ctx, p.MethodByName("Get"))
		if !got[1].IsNil() {
			return
		}
		invoke(ctx, p.MethodByName("Remove"), got[0], reflect.ValueOf(errSilent))
	}
}

// invoke calls a method of go-redis. It passes ctx as the first argument, unless this version takes no context.
func invoke(ctx context.Context, method reflect.Value, args ...reflect.Value) []reflect.Value {
	if method.Type().NumIn() > len(args) {
		args = append([]reflect.Value{reflect.ValueOf(ctx)}, args...)
	}
	return method.Call(args)
}
