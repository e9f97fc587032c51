// Package redlatch implements a distributed mutex backed by Redis or Valkey.
//
// [Locker.Do] acquires the lock, calls a function and releases the lock when the function returns. While the function
// runs, Do renews the lock in the background. If the lock is lost, Do cancels the function's context before another
// client can acquire the lock; the function must then return promptly.
//
//	locker := redlatch.New(goredis.NewPool(client))
//	defer locker.Close(ctx)
//	err := locker.Do(ctx, "nightly-report", writeReport)
//
// With the options [WithNoWait] and [WithMinHold], Do runs a job once per period, even if every replica of a service
// starts the job. [Locker.Lead] elects a leader. Use [Locker.Hold] if one function acquires the lock and another
// function releases it. Use a [Mutex] to acquire, extend and release a lock step by step.
//
// [WithPermits] lets several clients hold a lock at a time. [WithShared] admits any number of readers, but no writer
// beside them. [Locker.DoAll] holds several locks without a risk of deadlock. [Locker.Status], [Locker.Watch] and
// [Locker.List] report the holders of locks. [Held.Detach] and [WithValue] hand a lock to another process.
//
// [New] returns a Locker for one server, or for several independent servers. With several servers, a majority must
// grant each lock (Redlock). Use [NewJoint] to move a running service from one server to several.
//
// A process that is paused for longer than the expiry can resume while another client holds the lock. No lock with a
// timeout can prevent that. If a late write would do harm, use a fencing token: see [WithFence].
//
// # Guarantees
//
// No other client can acquire the lock before the time that [Mutex.Until] returns, provided that
//
//   - all clients use the same servers. To move clients to other servers, use [NewJoint];
//   - the clocks of clients and servers run at nearly the same rate: see [WithDriftFactor];
//   - no server loses the lock's key before the key expires. A server can lose keys when it restarts without its data,
//     when it fails over to a replica that lags behind, and when it evicts keys. With three servers, the lock is safe
//     as long as two of them keep the key.
//
// A server can forget a lock in a restart or a failover. [WithRestartGuard] prevents such a server from granting the
// lock to a second client. Where that guard does not work, [WithStartDelay] lets the second client begin its work only
// after the first one has stopped.
//
// Clients acquire the lock in the order in which they began to wait. With several servers, and after failures, the
// order can differ. A client that receives no notifications polls. Other clients can overtake it, but it does not
// starve. Some clients, such as those of redsync, do not join the wait queue. They seldom acquire the lock while other
// clients wait for notifications.
//
// If a call misses the deadline of its context because it had to wait, the lock counts as overloaded for a few seconds.
// The process then prefers calls that still have time to finish. Calls without a deadline keep their order, and no call
// fails before its own deadline.
//
// # Failures
//
// A call returns soon after its context ends, and nothing reads that context afterwards. A call waits up to 3 s for a
// server that it needs ([WithNodeTimeout]). With several servers, a call returns as soon as a majority has granted the
// request, so a single server that hangs does not delay it. Before a failed call returns, it deletes its keys and leaves
// the wait queues. On slow servers, this cleanup continues in the background.
//
// To find out why a call failed, use errors.Is with [ErrTaken], [ErrLost] and the other errors of this package. Use
// errors.As with a *[NodeError] to find out why a particular server failed. Hooks report events to logs, metrics and
// traces: see [WithHooks], [LogTo] and the otel module. [Locker.Check] reports which features work on the servers.
//
// # Compatibility
//
// On the servers, a lock is a string key with an expiry. The key is named after the lock. A redlatch client and a
// client of github.com/go-redsync/redsync cannot hold the same lock at once.
package redlatch

// In the comments of this package, S1 to S16 refer to the rules of Redlock that docs/CONTRIBUTING.md lists.
