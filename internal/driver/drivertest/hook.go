package drivertest

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol"
)

// A Hook is a program's code around one command. It can edit the keys in place, and calls next to send the command.
type Hook func(ctx context.Context, keys []string, next func(context.Context) error) error

// Around runs h for the command with the given name, and writes the edited keys back into args. Like many real hooks, it
// relies on the types that redsync uses for keys, for their number and for the value of the lock.
func (h Hook) Around(ctx context.Context, name string, args []any, next func(context.Context) error) error {
	switch strings.ToUpper(name) {
	case "SET":
		_ = args[1].(string)
		args = args[:1]
	case "EVAL", "EVALSHA":
		end := 2 + args[1].(int)
		_, _ = args[0].(string), args[end].(string)
		args = args[2:end]
	default:
		return next(ctx)
	}
	keys := make([]string, len(args))
	for i, arg := range args {
		keys[i] = arg.(string)
	}
	return h(ctx, keys, func(ctx context.Context) error {
		for i, key := range keys {
			args[i] = key
		}
		return next(ctx)
	})
}

// AroundWords is like [Hook.Around] for a command that consists of strings.
func (h Hook) AroundWords(ctx context.Context, words []string, next func(context.Context) error) error {
	switch words[0] {
	case "SET":
		return h(ctx, words[1:2], next)
	case "EVAL", "EVALSHA":
		n, _ := strconv.Atoi(words[2])
		return h(ctx, words[3:3+n], next)
	}
	return next(ctx)
}

// Call runs h around a method such as SetNX, which must read its keys from the slice keys. If h rejects the command, Call
// returns a new command with the error of h.
func Call[T any, Cmd interface {
	*T
	Err() error
	SetErr(error)
}](ctx context.Context, h Hook, keys []string, method func(context.Context) Cmd) Cmd {
	cmd := Cmd(new(T))
	err := h(ctx, keys, func(ctx context.Context) error {
		cmd = method(ctx)
		return cmd.Err()
	})
	cmd.SetErr(err)
	return cmd
}

// Plain panics unless each argument of a wrapper's method is a string or an integer.
func Plain(args ...any) {
	for _, arg := range args {
		switch arg.(type) {
		case string, int, int64:
		default:
			panic(fmt.Sprintf("a wrapper has received an argument of type %T", arg))
		}
	}
}

// WantLimits tests what a pool reports about its client.
func WantLimits(t *testing.T, name string, p any, rehashes bool, connections int) {
	t.Helper()
	if r, c := p.(protocol.Rehasher).Rehashes(), p.(protocol.Limited).Connections(); r != rehashes || c != connections {
		t.Errorf("%s: got Rehashes %v and %d connections, want %v and %d", name, r, c, rehashes, connections)
	}
}
