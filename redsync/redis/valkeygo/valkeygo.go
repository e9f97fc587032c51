// Package valkeygo lets package redsync use the client library github.com/valkey-io/valkey-go.
package valkeygo

import (
	"time"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/nilable"
	common "github.com/redlatch/redlatch/internal/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
	"github.com/redlatch/redlatch/redsync/internal/dual"
	"github.com/redlatch/redlatch/redsync/redis"
)

// Cmdable is the subset of valkeycompat.Cmdable that this package needs. Declaring it here avoids importing
// valkeycompat.
type Cmdable interface{ Client() valkey.Client }

// NewPool returns a pool that uses the given client. Pass the pool to redsync.New. If delegate is nil, NewPool returns
// nil, which is an invalid argument for redsync.New. The pool has the same features as one from redlatch's package
// pool/valkeygo. If delegate is a wrapper, the pool calls its methods SetNX, EvalSha and Eval, as redsync does.
//
// If a wrapper overrides these methods, a dead connection delays calls until the client's own timeout. The same applies
// to a pool of the original redsync.
func NewPool(delegate Cmdable) redis.Pool {
	if nilable.IsNil(delegate) {
		return nil
	}
	node := valkeygo.NewPool(driver.Or(delegate.Client, nil))
	return dual.New(common.Through(delegate, node), time.Nanosecond)
}

// NewBatchingPool is like [NewPool], but sends the commands of concurrent calls together, which raises the throughput.
// It is safe unless a hook or a wrapper rewrites or routes commands, for example to add a key prefix. Two clients can
// then hold the same lock: see [github.com/redlatch/redlatch/pool/valkeygo.NewBatchingPool].
// If delegate itself is a wrapper, NewBatchingPool is the same as NewPool.
func NewBatchingPool(delegate Cmdable) redis.Pool {
	if nilable.IsNil(delegate) || common.Wrapped(delegate) {
		return NewPool(delegate)
	}
	return dual.New(valkeygo.NewBatchingPool(driver.Or(delegate.Client, nil)), time.Nanosecond)
}
