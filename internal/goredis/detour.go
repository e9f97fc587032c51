package goredis

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// A detour sends the commands that look for a working connection. They do not wait for overdue commands, which go-redis
// keeps on their dead connections until ReadTimeout.
type detour struct{ *commander }

// Detour implements [pool.Detourer].
func (c *commander) Detour() pool.Commander { return detour{c} }

// Do implements [pool.Commander].
func (d detour) Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error) {
	return d.do(ctx, timeout, args, true)
}
