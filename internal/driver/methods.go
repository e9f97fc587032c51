package driver

import (
	"context"
	"reflect"
	"sync"
	"time"
)

// Methods holds the methods that redsync calls on a client of go-redis, or on an adapter that imitates go-redis. A
// wrapper can override these methods, for example to add a key prefix. A driver that bypassed them would lock another
// key than redsync does.
//
// The methods are called by reflection, because their result types differ between the libraries, and the driver for
// valkey-go does not import its adapter.
type Methods struct {
	client reflect.Value
	*methodSet
}

// A methodSet contains the methods of a type, as functions whose first parameter is the receiver.
type methodSet struct{ setNX, set, eval, evalSha, get, pttl reflect.Value }

// methodSets caches the results of methodSetOf.
var methodSets sync.Map

// The parameters of the methods.
type (
	setMethod  func(ctx context.Context, key string, value any, expiry time.Duration)
	evalMethod func(ctx context.Context, script string, keys []string, args ...any)
	readMethod func(ctx context.Context, key string)
)

// MethodsOf returns the methods of client, or nil if client lacks one of them.
func MethodsOf(client any) *Methods {
	if set := cached(&methodSets, reflect.TypeOf(client), methodSetOf); set != nil {
		return &Methods{reflect.ValueOf(client), set}
	}
	return nil
}

// methodSetOf returns the methods of t, or nil if t lacks one of them.
func methodSetOf(t reflect.Type) *methodSet {
	m := &methodSet{ // constant names let the linker drop the program's other unused methods
		function(t.MethodByName("SetNX")), function(t.MethodByName("Set")),
		function(t.MethodByName("Eval")), function(t.MethodByName("EvalSha")),
		function(t.MethodByName("Get")), function(t.MethodByName("PTTL")),
	}
	if like[setMethod, bool](m.setNX) && like[setMethod, string](m.set) &&
		like[evalMethod, any](m.eval) && like[evalMethod, any](m.evalSha) &&
		like[readMethod, string](m.get) && like[readMethod, time.Duration](m.pttl) {
		return m
	}
	return nil
}

// function converts the results of MethodByName into a function, which is invalid if there is no such method.
func function(m reflect.Method, _ bool) reflect.Value { return m.Func }

// Prepare returns a function that sends a command through its method, and returns the reply as [protocol.Commander]
// describes it. If SetNX finds an existing key, the function returns the error null. Prepare returns nil if m is nil or
// the command has no method.
func (m *Methods) Prepare(ctx context.Context, args []any, null error) (send func() (any, error)) {
	milliseconds, setNX := SetNX(args)
	keys, script := Script(args)
	switch {
	case m == nil:
	case setNX:
		return func() (any, error) {
			set, err := call[bool](ctx, m.client, m.setNX, Text(args[1]), args[2], time.Duration(milliseconds)*time.Millisecond)
			return SetReply(set, err, null)
		}
	case script:
		return func() (any, error) { return m.run(ctx, args, keys) }
	case len(args) == 3 && is(args[0], "SET"):
		return func() (any, error) {
			return reply(call[string](ctx, m.client, m.set, Text(args[1]), args[2], time.Duration(0)))
		}
	case len(args) == 2 && is(args[0], "GET"):
		return func() (any, error) { return reply(call[string](ctx, m.client, m.get, Text(args[1]))) }
	case len(args) == 2 && is(args[0], "PTTL"):
		return func() (any, error) {
			ttl, err := call[time.Duration](ctx, m.client, m.pttl, Text(args[1]))
			if ttl > 0 { // the libraries do not scale the replies -1 and -2
				ttl /= time.Millisecond
			}
			return reply(int64(ttl), err)
		}
	}
	return nil
}

// SetReply converts the result of a SetNX method into the reply "OK", or into the error null if the key exists.
func SetReply(set bool, err, null error) (any, error) {
	if err == nil && !set {
		return nil, null
	}
	return reply("OK", err)
}

// run runs a script that has n keys.
func (m *Methods) run(ctx context.Context, args []any, n int) (any, error) {
	method := m.evalSha
	if is(args[0], "EVAL") {
		method = m.eval
	}
	keys := make([]string, n)
	for i := range keys {
		keys[i] = Text(args[3+i])
	}
	return reply(call[any](ctx, m.client, method, append([]any{Text(args[1]), keys}, args[3+n:]...)...))
}

// An outcome is the value that a method returns, such as a *redis.BoolCmd.
type outcome[T any] interface{ Result() (T, error) }

// like reports whether method has a receiver and the parameters of the function type F, and returns an outcome[T].
func like[F, T any](method reflect.Value) bool {
	if !method.IsValid() {
		return false
	}
	got, want := method.Type(), reflect.TypeFor[F]()
	if got.NumIn() != 1+want.NumIn() || got.IsVariadic() != want.IsVariadic() {
		return false
	}
	for i := range want.NumIn() {
		if got.In(1+i) != want.In(i) {
			return false
		}
	}
	return got.NumOut() == 1 && got.Out(0).Implements(reflect.TypeFor[outcome[T]]())
}

func call[T any](ctx context.Context, client, method reflect.Value, args ...any) (T, error) {
	in := []reflect.Value{client, reflect.ValueOf(ctx)}
	for _, arg := range args {
		in = append(in, reflect.ValueOf(arg))
	}
	return method.Call(in)[0].Interface().(outcome[T]).Result()
}

// reply drops the zero value that accompanies an error.
func reply(value any, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	return value, nil
}
