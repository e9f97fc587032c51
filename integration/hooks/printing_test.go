package hooks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	goredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
)

var printers = map[string]func(command){
	"String":        func(cmd command) { _ = cmd.String() },
	"fmt":           func(cmd command) { _ = fmt.Sprintf("%s %#[1]v", cmd.Args()) },
	"JSON":          func(cmd command) { json.Marshal(cmd.Args()) },
	"each argument": func(cmd command) { texts(cmd.Args()) }, // like redisotel
}

func texts(args []any) (all []any) {
	for _, arg := range args {
		all = append(all, fmt.Sprint(arg))
	}
	return all
}

func observers(show func(command)) map[string]hook {
	nothing := func(command) {}
	keep := func(_ command, err error) error { return err }
	log := func(cmd command, err error) error {
		show(cmd)
		return err
	}
	reword := func(cmd command, err error) error {
		if err == nil {
			return nil
		}
		return fmt.Errorf("cache: %v", log(cmd, err))
	}
	return map[string]hook{"before": {show, keep}, "after": {nothing, log}, "both": {show, log}, "only failures": {nothing, reword}}
}

// scarceClients contains clients with one connection, which the function occupy keeps for the rest of the test.
var scarceClients = map[string]func(t *testing.T, addr string, h hook) (newPool func() pool.Pool, occupy func() error){
	"go-redis 9": func(t *testing.T, addr string, h hook) (func() pool.Pool, func() error) {
		c := h.client9(t, addr)
		return func() pool.Pool { return goredis.NewPool(c) }, func() error { return c.Conn().Ping(t.Context()).Err() }
	},
	"go-redis 8": func(t *testing.T, addr string, h hook) (func() pool.Pool, func() error) {
		c := h.client8(t, addr)
		return func() pool.Pool { return goredis8.NewPool(c).(pool.Pool) }, func() error { return c.Conn(t.Context()).Ping(t.Context()).Err() }
	},
}

func acquire(ctx context.Context, node pool.Pool, name string) error {
	_, err := node.Ask(ctx, protocol.Request{Op: protocol.Acquire, Name: name, Value: "value", Expiry: time.Hour, Timeout: patience})
	return err
}

func TestPrintedTryWithoutAConnectionIsNotSent(t *testing.T) {
	for library, open := range scarceClients {
		for how, show := range printers {
			for when, h := range observers(show) {
				t.Run(library+"/"+how+"/"+when, func(t *testing.T) {
					newPool, occupy := open(t, protocoltest.NewServer(t).Addr(), h)
					must(t, acquire(t.Context(), newPool(), "first"))
					must(t, occupy())
					err := acquire(scope.WithQueueLimit(t.Context(), 2*time.Millisecond), newPool(), "second")
					if !errors.Is(err, pool.ErrNotSent) || !errors.Is(err, scope.ErrLeftQueue) {
						t.Errorf("got %v, want ErrLeftQueue and ErrNotSent", err)
					}
				})
			}
		}
	}
}

// A hook prints all commands, but changes only one. That command runs, and then fails like one that has had no connection.
func TestChangedTryMayHaveBeenSent(t *testing.T) {
	const expiry = 4 // the index in a SET
	for name, change := range map[string]func(args []any) (sent []any){
		"copy":         func(args []any) []any { return append([]any{}, args...) },
		"copy as text": texts,
		"text in place": func(args []any) []any {
			copy(args, texts(args))
			return args
		},
		"another expiry": func(args []any) []any {
			args[expiry] = 1000
			return args
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := protocoltest.NewServer(t)
			node := goredis.NewPool(hook9(func(ctx context.Context, cmd redis.Cmder, next redis.ProcessHook) error {
				_ = cmd.String()
				if cmd.Args()[1] == "first" {
					return next(ctx, cmd)
				}
				next(ctx, redis.NewCmd(ctx, change(cmd.Args())...))
				return context.DeadlineExceeded
			}).client(t, server.Addr()))
			must(t, acquire(t.Context(), node, "first"))
			err := acquire(t.Context(), node, "second")
			if err == nil || errors.Is(err, pool.ErrNotSent) || server.Count("SET") != 2 {
				t.Errorf("got %#v and %d SETs, want an error without ErrNotSent, and 2", err, server.Count("SET"))
			}
		})
	}
}
