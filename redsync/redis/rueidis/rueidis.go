// Package rueidis lets package redsync use the client library github.com/redis/rueidis.
package rueidis

import (
	"time"

	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/nilable"
	common "github.com/redlatch/redlatch/internal/rueidis"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/redsync/internal/dual"
	"github.com/redlatch/redlatch/redsync/redis"
)

// NewPool returns a pool that uses the given client. Pass the pool to redsync.New. If delegate is nil, NewPool returns
// nil, which is an invalid argument for redsync.New. The pool has the same features as one from redlatch's package
// pool/rueidis. If delegate is a wrapper, the pool calls its methods SetNX, EvalSha and Eval, as redsync does.
//
// If a wrapper overrides these methods, a dead connection delays calls until the client's own timeout. The same applies
// to a pool of the original redsync.
func NewPool(delegate rueidiscompat.Cmdable) redis.Pool {
	if nilable.IsNil(delegate) {
		return nil
	}
	node := rueidis.NewPool(driver.Or(delegate.Client, nil))
	return dual.New(common.Through(delegate, node), time.Nanosecond)
}

// NewBatchingPool is like [NewPool], but sends the commands of concurrent calls together, which raises the throughput.
// It is safe unless a hook or a wrapper rewrites or routes commands, for example to add a key prefix. Two clients can
// then hold the same lock: see [github.com/redlatch/redlatch/pool/rueidis.NewBatchingPool].
// If delegate itself is a wrapper, NewBatchingPool is the same as NewPool.
func NewBatchingPool(delegate rueidiscompat.Cmdable) redis.Pool {
	if nilable.IsNil(delegate) || common.Wrapped(delegate) {
		return NewPool(delegate)
	}
	return dual.New(rueidis.NewBatchingPool(driver.Or(delegate.Client, nil)), time.Nanosecond)
}
