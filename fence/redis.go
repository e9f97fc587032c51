package fence

import (
	"context"
	_ "embed" // for guard.lua
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// Redis protects data on a Redis server. A value of this type is a function that sends EVAL to the server. For a
// go-redis client, use
//
//	fence.Redis(func(ctx context.Context, script string, keys []string, args ...any) (any, error) {
//		return client.Eval(ctx, script, keys, args...).Result()
//	})
//
// For a redlatch pool, use [OnPool]. If the server replies with an error, the function must return an error that
// contains the text of the reply.
//
// In each method, the "highest" argument names the key that stores the greatest fencing token for the protected data.
// Do not modify this key or set an expiry on it. In a Redis Cluster, the key must be in the same slot as the data: use
// "{account}:fence" for "{account}:balance". Writes that bypass these methods are not checked.
//
// If a method returns an error that matches neither [ErrStale] nor [ErrNone], it is unknown whether the server has run
// the script. Check and Set are safe to retry. If a later holder has used its token meanwhile, these methods return
// ErrStale.
type Redis func(ctx context.Context, script string, keys []string, args ...any) (any, error)

//go:embed guard.lua
var guardText string

// OnPool returns a Redis for the server of p, which must come from one of redlatch's drivers. For other pools, OnPool
// returns a nil Redis, whose methods return an error. The arguments of scripts must be strings, byte slices or
// integers.
func OnPool(p pool.Pool) Redis {
	node, ok := p.(interface{ Commander() protocol.Commander })
	if !ok {
		return nil
	}
	return func(ctx context.Context, script string, keys []string, args ...any) (any, error) {
		command := []any{"EVAL", strings.Clone(script), int64(len(keys))}
		for _, key := range keys {
			command = append(command, strings.Clone(key))
		}
		for _, arg := range args {
			word, err := argument(arg)
			if err != nil {
				return nil, err
			}
			command = append(command, word)
		}
		ctx, end := scope.Single(ctx)
		defer end()
		reply, _, err := node.Commander().Do(ctx, 0, command...)
		return reply, err
	}
}

// argument converts arg to a type that a [pool.Commander] accepts. It copies texts, because the client can still send
// the command after the caller has given up.
func argument(arg any) (any, error) {
	switch arg := arg.(type) {
	case string:
		return strings.Clone(arg), nil
	case int64:
		return arg, nil
	case []byte:
		return string(arg), nil
	case int, int8, int16, int32, uint, uint8, uint16, uint32, uint64:
		return fmt.Sprint(arg), nil
	}
	return nil, fmt.Errorf("fence: unsupported argument type %T: use a string", arg)
}

var errNoFunction = errors.New("fence: no function to run scripts: pass a pool of a redlatch driver to OnPool")

// stale matches the error that guard.lua returns for a token that is too low.
var stale = regexp.MustCompile(`STALEFENCE (\d+)`)

// Run runs a script on the server, and returns the script's reply. If a greater fencing token was used before, Run does
// not run the script, and returns an error that matches [ErrStale].
//
// The "highest" argument names the key that stores the greatest token so far. The server checks the caller's token,
// stores it and runs the script in one atomic step. It stores the token even if the script fails. The script must not
// begin with "#!".
func (r Redis) Run(ctx context.Context, highest string, fence uint64, script string, keys []string, args ...any) (any, error) {
	switch {
	case r == nil:
		return nil, errNoFunction
	case fence == 0:
		return nil, ErrNone
	}
	allKeys := append(append(make([]string, 0, len(keys)+1), keys...), highest)
	allArgs := append(append(make([]any, 0, len(args)+1), args...), strconv.FormatUint(fence, 10))
	reply, err := r(ctx, guardText+script, allKeys, allArgs...)
	if err == nil {
		return reply, nil
	}
	if found := stale.FindStringSubmatch(err.Error()); found != nil {
		if seen, parseErr := strconv.ParseUint(found[1], 10, 64); parseErr == nil {
			return nil, &StaleError{fence, seen}
		}
	}
	return reply, err // some client libraries return an error for a nil reply
}

// Set sets key to value. If a greater fencing token was used before, Set changes nothing, and returns an error that
// matches [ErrStale].
func (r Redis) Set(ctx context.Context, highest string, fence uint64, key string, value any) error {
	_, err := r.Run(ctx, highest, fence, "return redis.call('SET', KEYS[1], ARGV[1])", []string{key}, value)
	return err
}

// Check rejects the given fencing token if it is lower than a token that was used before. After this call, lower
// tokens are rejected. A successful Check does not make a separate write safe, because another client can acquire
// the lock between the two calls.
func (r Redis) Check(ctx context.Context, highest string, fence uint64) error {
	_, err := r.Run(ctx, highest, fence, "return 1", nil)
	return err
}
