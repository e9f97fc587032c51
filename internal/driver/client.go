package driver

import (
	"context"
	"errors"
	"reflect"
)

// This file adapts a Recovery to the clients of redigo and of all versions of go-redis. It uses reflection, because
// package redsync must do that for the pools of the original redsync without importing these libraries.

// Use sets the exported fields of r for the given clients. It ignores clients of unknown types.
func (r *Recovery) Use(clients ...any) {
	var closers []func(context.Context)
	seen := make(map[any]bool)
	for _, client := range clients {
		switch c := client.(type) {
		case interface{ ReloadState(context.Context) }:
			r.Reload = c.ReloadState
		case interface{ ReloadState() error }: // before go-redis v8
			r.Reload = func(context.Context) { c.ReloadState() }
		}
		v := reflect.ValueOf(client)
		if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct || seen[client] {
			continue
		}
		seen[client] = true
		switch t := v.Elem().Type(); {
		case t.PkgPath() == "github.com/gomodule/redigo/redis":
			r.PoolSize = number(v, "MaxActive")
		case ofGoRedis(t):
			if options := v.MethodByName("Options"); options.IsValid() {
				r.PoolSize = poolSize(options.Call(nil)[0])
			}
			if closer := idleCloser(v); closer != nil {
				closers = append(closers, closer)
			}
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

// number returns a field of the struct that v points to. It returns 0 unless the field is a positive integer.
func number(v reflect.Value, field string) int {
	if f := v.Elem().FieldByName(field); f.CanInt() {
		return max(int(f.Int()), 0)
	}
	return 0
}

// poolSize returns the number of connections to one server that the options of go-redis allow.
func poolSize(options reflect.Value) int {
	size := number(options, "PoolSize")
	if active := number(options, "MaxActiveConns"); active > 0 {
		return min(size, active)
	}
	return size
}

// idleCloser returns the value of [Recovery.CloseIdle] for a client of go-redis, or nil. For a client with several
// servers, the function closes the connections to all of them, because a hook might change the server of a lock.
func idleCloser(client reflect.Value) func(context.Context) {
	if p := connPool(client); p.IsValid() {
		return func(ctx context.Context) { closeIdle(ctx, p) }
	}
	for _, name := range []string{"ForEachMaster", "ForEachShard"} {
		if each := client.MethodByName(name); each.IsValid() {
			return func(ctx context.Context) {
				visit := reflect.MakeFunc(each.Type().In(each.Type().NumIn()-1), func(args []reflect.Value) []reflect.Value {
					if p := connPool(args[len(args)-1]); p.IsValid() {
						closeIdle(ctx, p)
					}
					return []reflect.Value{reflect.Zero(reflect.TypeFor[error]())}
				})
				invoke(ctx, each, visit)
			}
		}
	}
	return nil
}

// connPool returns the connection pool of a *redis.Client. Go-redis exports no way to close idle connections, so the
// pool comes from an unexported field. If a later version changes that field or its methods, the result is invalid, and
// probes occupy the idle connections instead.
func connPool(client reflect.Value) reflect.Value {
	t := client.Elem().Type()
	field, ok := t.FieldByName("connPool")
	if !ok || t.Name() != "Client" || field.Type.Kind() != reflect.Interface {
		return reflect.Value{}
	}
	get, _ := field.Type.MethodByName("Get")
	remove, _ := field.Type.MethodByName("Remove")
	if !knownMethods(get.Type, remove.Type) || !field.Type.Implements(reflect.TypeFor[idleCounter]()) {
		return reflect.Value{}
	}
	p, err := client.Elem().FieldByIndexErr(field.Index)
	if err != nil || p.IsNil() {
		return reflect.Value{}
	}
	return reflect.NewAt(field.Type, p.Addr().UnsafePointer()).Elem()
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
