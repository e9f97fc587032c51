package servers

import (
	"cmp"
	"context"
	"crypto/tls"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/redlatch/redlatch/internal/lock/node"
)

// limitTimeouts applies the timeouts of a URL to o. If o already has one of these timeouts, the shorter one remains.
// Values that are not positive set no limit.
func limitTimeouts(o *redis.UniversalOptions, url *redis.Options) {
	for own, limit := range map[*time.Duration]time.Duration{
		&o.DialTimeout: url.DialTimeout, &o.ReadTimeout: url.ReadTimeout, &o.WriteTimeout: url.WriteTimeout,
		&o.PoolTimeout: url.PoolTimeout, &o.ConnMaxIdleTime: url.ConnMaxIdleTime, &o.ConnMaxLifetime: url.ConnMaxLifetime,
		&o.ConnMaxLifetimeJitter: url.ConnMaxLifetimeJitter,
	} {
		if limit > 0 && (*own <= 0 || limit < *own) {
			*own = limit
		}
	}
	if url.ConnMaxIdleTime < 0 && o.ConnMaxIdleTime == 0 { // the default of go-redis would close idle connections
		o.ConnMaxIdleTime = -1
	}
}

// sentinelMargin is the time that a request has left if one of several Sentinels hangs. Go-redis waits for all of them
// before it connects to the master.
const sentinelMargin = 500 * time.Millisecond

// newClient returns a client that has the timeouts of o. Without such timeouts, the client waits for an answer until
// the deadline of the command's context. The given patience, but at least node.UsualQuorumTimeout, limits the work that has no
// deadline: connecting, asking Sentinels, and loading the slots of a Cluster. For the function plain, see transport.dialer.
func newClient(o redis.UniversalOptions, t transport, plainRemedy string, seen *contact, patience time.Duration, plain func(addr string)) redis.UniversalClient {
	o.ContextTimeoutEnabled, o.DialerRetries, o.MaxRetries = true, 1, -1 // redlatch retries

	// Each of these features would add a round trip to the first request.
	o.DisableIdentity = true
	o.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}

	limit, hasReadTimeout := max(patience, node.UsualQuorumTimeout), o.ReadTimeout > 0
	dial, read := limit, limit
	if o.MasterName != "" {
		dial = 3 * limit // a dial consists of two connections to a Sentinel and one to the master, and outlives its request
		if len(o.Addrs) > 1 {
			read -= sentinelMargin
		}
	}
	o.DialTimeout, o.ReadTimeout, o.WriteTimeout = cmp.Or(o.DialTimeout, dial), cmp.Or(o.ReadTimeout, read), cmp.Or(o.WriteTimeout, limit)
	o.PoolTimeout = cmp.Or(o.PoolTimeout, time.Hour) // go-redis cannot turn this timeout off

	if t.encrypted {
		o.Dialer = t.dialer(o.Addrs, o.DialTimeout, patience, plain)
	}

	// Go-redis passes its options on to the clients of the Sentinels, which have no hooks and must keep ReadTimeout.
	addHooks := func(c *redis.Client) {
		c.AddHook(&diagnosis{
			masterName: o.MasterName, sentinelPassword: o.SentinelPassword, database: o.DB,
			encrypted: t.encrypted, plainRemedy: plainRemedy, contact: seen,
		})
		if !hasReadTimeout {
			c.Options().ReadTimeout = 0
			c.AddHook(defaultDeadline(limit))
		}
	}
	var client redis.UniversalClient
	if o.IsClusterMode {
		cluster := o.Cluster()
		cluster.DisableRoutingPolicies = true // else the first request waits for the long reply to COMMAND
		if t.encrypted {                      // the Dialer encrypts, but go-redis 9.24 chooses the masters' ports by this field
			cluster.TLSConfig = new(tls.Config)
		}
		client = redis.NewClusterClient(cluster)
	} else {
		client = redis.NewUniversalClient(&o)
	}
	switch c := client.(type) {
	case *redis.Client:
		addHooks(c)
	case *redis.ClusterClient:
		c.OnNewNode(addHooks)
	}
	return client
}

// setClientName returns a function that names a connection. Unlike with the option ClientName of go-redis, the
// connection is usable if the server rejects the name. The function rejected is then called once.
func setClientName(name string, rejected func()) func(context.Context, *redis.Conn) error {
	rejected = sync.OnceFunc(rejected)
	return func(ctx context.Context, conn *redis.Conn) error {
		err := conn.ClientSetName(ctx, name).Err()
		if isReply(err) {
			rejected()
			return nil
		}
		return err
	}
}

// A defaultDeadline is a hook that limits the duration of commands whose context has no deadline.
type defaultDeadline time.Duration

// DialHook implements [redis.Hook].
func (d defaultDeadline) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessHook implements [redis.Hook].
func (d defaultDeadline) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return withDeadline(time.Duration(d), next)
}

// ProcessPipelineHook implements [redis.Hook].
func (d defaultDeadline) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return withDeadline(time.Duration(d), next)
}

func withDeadline[C any](d time.Duration, next func(context.Context, C) error) func(context.Context, C) error {
	return func(ctx context.Context, commands C) error {
		if _, has := ctx.Deadline(); !has {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, d)
			defer cancel()
		}
		return next(ctx, commands)
	}
}
