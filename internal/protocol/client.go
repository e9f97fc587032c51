package protocol

import "context"

// Bounded is implemented by a Pool that can guarantee that Ask returns in time, that is, when its
// context is done or its timeout has passed. If such a Pool is a Locker's only node, the Locker
// calls Ask in the caller's goroutine. Otherwise, the Locker starts a goroutine for the call, which
// is slower but keeps a hung driver from blocking the caller. The conformance tests of package
// protocoltest check the guarantee.
type Bounded interface {
	Asker

	// Bounded reports whether Ask always returns when its context is done or its timeout has
	// passed, even if the node hangs.
	Bounded() bool
}

// Identified is implemented by a Pool that can identify its node. Two Pools with equal IDs (==)
// represent the same node. A Locker rejects a list of Pools that contains the same node twice,
// since this node would count twice towards the majority that a lock needs.
type Identified interface {
	Asker

	// ID returns a comparable value that identifies the node.
	ID() any
}

// A Listener is a Pool that can notify clients that wait for a lock.
type Listener interface {
	Asker

	// Listen subscribes to the channel named by inbox, which no other client uses. It calls the up
	// callback once the subscription is active. After that, it passes a waiting client's Value to
	// the handed callback whenever that client should repeat its Acquire, usually because the node
	// has handed over the lock. The callback also receives the messages of an [Offer] and a [Handoff].
	//
	// The callbacks run one at a time, and never after Listen has returned.
	//
	// Listen blocks until ctx is done or the subscription breaks, and returns the reason. The error
	// matches [ErrNoNotifications] if the failure is permanent, so there is no point in calling
	// Listen again.
	Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error
}

// A Rehasher is a pool or a [Commander] whose client might use several servers.
type Rehasher interface {
	// Rehashes reports whether the client moves names to another server, without their keys, when a
	// server fails. The Ring and the MultiDBClient of go-redis do that. A lock can then have two
	// holders, which neither the restart guard nor the start delay prevents.
	Rehashes() bool
}

// Limited is implemented by a pool or a [Commander] whose client might have a limited number of
// connections. A Locker then limits its concurrent renewals.
type Limited interface {
	// Connections returns how many commands the client can have in progress at a time. It returns 0
	// if there is no limit, or if the limit is unknown.
	Connections() int
}

// Sized is implemented by a pool that knows the size of its client's connection pool. Unlike
// [Limited], the size does not limit the renewals, because batches can share a connection.
type Sized interface {
	// PoolSize returns the most connections that the client opens to one server. It returns 0 if
	// there is no limit, or if the limit is unknown.
	PoolSize() int
}

// A Sharer is a pool whose client might also be behind other pools. All Lockers over one client
// share one subscription. For other pools, the ID of [Identified] serves the same purpose.
type Sharer interface {
	// SharedClient returns a pointer that is equal for all pools with the same connections, even if
	// their clients are different wrappers.
	SharedClient() any
}

// An Idler is a pool whose client keeps idle connections. A gateway can drop all of them without
// notice. While a request is unanswered, a Locker therefore tries each idle connection, and then a
// new one.
type Idler interface {
	// Idle returns the number of idle connections that a request with Detour might use.
	Idle() int
}

// A Detourer is a [Commander] whose client would otherwise stick to a dead connection, for example
// because all commands share that connection.
type Detourer interface {
	// Detour returns the Commander for requests with Detour. Its commands pass through the same hooks
	// as all others. If they time out repeatedly, one of them must soon use a new connection.
	Detour() Commander
}

var (
	_ Idler    = (*Redis)(nil)
	_ Rehasher = (*Redis)(nil)
	_ Limited  = (*Redis)(nil)
)

// Rehashes implements [Rehasher]. It returns false unless the Commander is a Rehasher.
func (r *Redis) Rehashes() bool {
	c, ok := r.commander.(Rehasher)
	return ok && c.Rehashes()
}

// spreads reports whether the client is known to use several servers at a time. A [Rehasher] does
// that, unless its driver knows that the client only switches from one server to another.
func (r *Redis) spreads() bool {
	if c, ok := r.commander.(interface{ Spreads() bool }); ok {
		return c.Spreads()
	}
	return r.Rehashes()
}

// Connections implements [Limited]. It returns 0 unless the Commander implements Limited.
func (r *Redis) Connections() int {
	if c, ok := r.commander.(Limited); ok {
		return c.Connections()
	}
	return 0
}

// Idle implements [Idler].
func (r *Redis) Idle() int { return r.route(true).Idle() }

// route returns the Commander for a request with or without Detour.
func (r *Redis) route(detour bool) Commander {
	if d, ok := r.commander.(Detourer); ok && detour {
		return d.Detour()
	}
	return r.commander
}
