package locking

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	rueidisclient "github.com/redis/rueidis"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
)

// A prefixHook adds a prefix to all keys that a client sends. The function returns the prefix for a command's context.
type prefixHook func(context.Context) string

// rewrite adds the prefix to the keys of a command, in place. It returns the index of the first key, or 0.
func rewrite[T any](ctx context.Context, h prefixHook, args []T) (first int) {
	n := 0
	switch strings.ToUpper(fmt.Sprint(args[0])) {
	case "SET", "GET":
		first, n = 1, 1
	case "EVAL", "EVALSHA":
		first = 3
		n, _ = strconv.Atoi(fmt.Sprint(args[2]))
	}
	for i := first; i < first+n; i++ {
		args[i] = any(h(ctx) + fmt.Sprint(args[i])).(T)
	}
	return first
}

// pools returns a pool of the user "locks" with this hook for each driver. Several addresses are a Redis Cluster.
func (h prefixHook) pools(t *testing.T, addrs []string) map[string]pool.Pool {
	g := goredisOfUser(t, addrs)
	g.AddHook(h)
	r := app.NewRueidis(t, rueidisclient.ClientOption{InitAddress: addrs, Username: "locks", Password: "password"})
	v := app.NewValkey(t, valkey.ClientOption{InitAddress: addrs, Username: "locks", Password: "password"})
	pools := map[string]pool.Pool{
		"go-redis 9": goredis.NewPool(g), batchingDriver: goredis.NewBatchingPool(g),
		"rueidis": rueidis.NewPool(hookedRueidis{r, h}), "valkey-go": valkeygo.NewPool(hookedValkey{v, h}),
	}
	if len(addrs) == 1 {
		pools["redigo"] = redigo.NewPool(&hookedRedigo{app.Closing(t, &redis.Pool{MaxIdle: 10, Dial: func() (redis.Conn, error) {
			return redis.Dial("tcp", addrs[0], redis.DialUsername("locks"), redis.DialPassword("password"))
		}}), h})
	}
	return pools
}

func (prefixHook) DialHook(next goredis9.DialHook) goredis9.DialHook { return next }

func (h prefixHook) ProcessHook(next goredis9.ProcessHook) goredis9.ProcessHook {
	return func(ctx context.Context, cmd goredis9.Cmder) error {
		rewrite(ctx, h, cmd.Args())
		return next(ctx, cmd)
	}
}

func (h prefixHook) ProcessPipelineHook(next goredis9.ProcessPipelineHook) goredis9.ProcessPipelineHook {
	return func(ctx context.Context, cmds []goredis9.Cmder) error {
		for _, cmd := range cmds {
			rewrite(ctx, h, cmd.Args())
		}
		return next(ctx, cmds)
	}
}

type hookedRedigo struct {
	*redis.Pool
	hook prefixHook
}

func (p *hookedRedigo) GetContext(ctx context.Context) (redis.Conn, error) {
	conn, err := p.Pool.GetContext(ctx)
	return hookedConn{conn, ctx, p.hook}, err
}

type hookedConn struct {
	redis.Conn
	ctx  context.Context
	hook prefixHook
}

func (c hookedConn) Do(name string, args ...any) (any, error) {
	args = append([]any{name}, args...)
	rewrite(c.ctx, c.hook, args)
	return c.Conn.Do(name, args[1:]...)
}

type hookedRueidis struct {
	rueidisclient.Client
	hook prefixHook
}

func (c hookedRueidis) Do(ctx context.Context, cmd rueidisclient.Completed) rueidisclient.RedisResult {
	words := slices.Clone(cmd.Commands())
	if i := rewrite(ctx, c.hook, words); i > 0 {
		cmd = c.B().Arbitrary(words[:i]...).Keys(words[i]).Args(words[i+1:]...).Build()
	}
	return c.Client.Do(ctx, cmd)
}

func (c hookedRueidis) DoMulti(ctx context.Context, cmds ...rueidisclient.Completed) (results []rueidisclient.RedisResult) {
	for _, cmd := range cmds {
		results = append(results, c.Do(ctx, cmd))
	}
	return results
}

type hookedValkey struct {
	valkey.Client
	hook prefixHook
}

func (c hookedValkey) Do(ctx context.Context, cmd valkey.Completed) valkey.ValkeyResult {
	words := slices.Clone(cmd.Commands())
	if i := rewrite(ctx, c.hook, words); i > 0 {
		cmd = c.B().Arbitrary(words[:i]...).Keys(words[i]).Args(words[i+1:]...).Build()
	}
	return c.Client.Do(ctx, cmd)
}

func (c hookedValkey) DoMulti(ctx context.Context, cmds ...valkey.Completed) (results []valkey.ValkeyResult) {
	for _, cmd := range cmds {
		results = append(results, c.Do(ctx, cmd))
	}
	return results
}
