// Package pool defines the interface between a lock and its servers, and implements it for Redis.
//
// A [Pool] represents one lock server, called a node. Each request to a node acquires, extends,
// releases or checks one lock.
//
// [NewRedis] returns a node for a Redis server. It requires a [Commander], which sends commands to
// that server. The subpackages goredis, redigo, rueidis and valkeygo are drivers for common client
// libraries. Each has a NewPool function that turns a client into a node.
package pool

import (
	"context"
)

// A Pool represents one node: an independent lock server, usually a Redis master.
type Pool interface {
	// Ask sends a request to the node and returns the node's answer.
	//
	// Ask returns when the node answers, when ctx is done, or when req.Timeout has passed,
	// whichever is first. The error indicates whether the request took effect:
	//
	//	nil             the node has answered
	//	ErrNotSent      the request was not sent, and had no effect
	//	*ServerError    the node refused the request, which had no effect
	//	other errors    unknown: the request may take effect, even later
	//
	// If the request has timed out, the error matches [ErrNoAnswer]. If ctx is done, the error
	// matches the context's error.
	//
	// Ask is safe for concurrent use. It resends a request only if doing so is harmless.
	Ask(ctx context.Context, req Request) (Answer, error)
}

// Bounded is implemented by a Pool that can guarantee that Ask returns in time, that is, when its
// context is done or its timeout has passed. If such a Pool is a Locker's only node, the Locker
// calls Ask in the caller's goroutine. Otherwise, the Locker starts a goroutine for the call, which
// is slower but keeps a hung driver from blocking the caller. The conformance tests of package
// pooltest check the guarantee.
type Bounded interface {
	Pool

	// Bounded reports whether Ask always returns when its context is done or its timeout has
	// passed, even if the node hangs.
	Bounded() bool
}

// Identified is implemented by a Pool that can identify its node. Two Pools with equal IDs (==)
// represent the same node. A Locker rejects a list of Pools that contains the same node twice,
// since this node would count twice towards the majority that a lock needs.
type Identified interface {
	Pool

	// ID returns a comparable value that identifies the node.
	ID() any
}

// A Listener is a Pool that can notify clients that wait for a lock.
type Listener interface {
	Pool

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
