package peer

import (
	"context"
	"errors"

	"github.com/gomodule/redigo/redis"
)

// rawValue is the value that the raw clients store in every lock key. Because the value does not identify the holder,
// these locks are unsafe for anything but measurements.
const rawValue = "AAAAAAAAAAAAAAAAAAAAAA=="

const rawReleaseText = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) else return 0 end`

var rawRelease = redis.NewScript(1, rawReleaseText)

// openRawRedigo returns a Do that uses only redigo. Each call writes a command to all servers, and then reads all
// replies.
func openRawRedigo(c Config, sources []source) (Do, error) {
	pools := pools(sources, func(s source) *redis.Pool { return s.redigo })
	return locked(func(ctx context.Context, name string) (func(context.Context) error, error) {
		return func(ctx context.Context) error {
			return askAll(ctx, pools, int64(1), "EVALSHA", rawRelease.Hash(), 1, name, rawValue)
		}, askAll(ctx, pools, "OK", "SET", name, rawValue, "NX", "PX", c.Expiry.Milliseconds())
	}), loadRelease(pools)
}

func loadRelease(pools []*redis.Pool) (err error) {
	for _, p := range pools {
		conn := p.Get()
		err = errors.Join(err, rawRelease.Load(conn), conn.Close())
	}
	return err
}

// askAll sends a command to all servers. It returns nil if every reply equals the argument want.
func askAll(ctx context.Context, pools []*redis.Pool, want any, command string, args ...any) error {
	conns := make([]redis.Conn, len(pools))
	for i, pool := range pools {
		var err error
		if conns[i], err = pool.GetContext(ctx); err != nil {
			return err
		}
		defer conns[i].Close()
		if err := errors.Join(conns[i].Send(command, args...), conns[i].Flush()); err != nil {
			return err
		}
	}
	for _, conn := range conns {
		reply, err := redis.ReceiveContext(conn, ctx)
		if err != nil {
			return err
		}
		if reply != want {
			return errTaken
		}
	}
	return nil
}

// openRawRueidis returns a Do that calls rueidis directly, without a lock library. It uses only the first server.
func openRawRueidis(c Config, sources []source) (Do, error) {
	client := sources[0].rueidis
	load := client.B().ScriptLoad().Script(rawReleaseText).Build()
	return locked(func(ctx context.Context, name string) (func(context.Context) error, error) {
		set := client.B().Set().Key(name).Value(rawValue).Nx().PxMilliseconds(c.Expiry.Milliseconds()).Build()
		return func(ctx context.Context) error {
			release := client.B().Evalsha().Sha1(rawRelease.Hash()).Numkeys(1).Key(name).Arg(rawValue).Build()
			deleted, err := client.Do(ctx, release).AsBool()
			if err == nil && !deleted {
				err = errTaken
			}
			return err
		}, client.Do(ctx, set).Error()
	}), client.Do(context.Background(), load).Error()
}
