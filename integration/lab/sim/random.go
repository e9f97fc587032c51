package sim

import (
	"context"
	"time"
)

// Each message has its own random seed, called its key, from which its delays and faults are computed. If all messages
// used the same sequence of random numbers, replays would differ, because goroutines run in a random order.

// mix returns a pseudo-random number that depends only on a and b.
func mix(a, b uint64) uint64 { // SplitMix64's finalizer
	x := a + 0x9e3779b97f4a7c15*(b+1)
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// uniform returns a pseudo-random number from 0 up to 1, which depends only on the arguments. Callers that need several
// numbers for the same key use a different "draw" argument each time.
func uniform(key, draw uint64) float64 {
	return float64(mix(key, draw)>>11) / (1 << 53)
}

func mixString(a uint64, s string) uint64 {
	h := a ^ 14695981039346656037
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return mix(h, uint64(len(s)))
}

// maxJitter is the longest result of jitter.
const maxJitter = 10 * time.Microsecond

// jitter returns a short delay. It prevents two events from happening at the same moment.
func jitter(key uint64) time.Duration {
	return time.Duration(uniform(key, 7) * float64(maxJitter))
}

// A requestContext is the context of one request to a node. A request can consist of several messages.
type requestContext struct {
	context.Context
	key  uint64
	n    uint64   // the number of messages so far
	last *message // the latest message, or nil

	messages []*message

	acquires string // the value, if the request is an acquire
}

type requestContextKey struct{}

func (c *requestContext) Value(key any) any {
	if key == (requestContextKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// messageKey returns the key for the next message of a request. The context ctx belongs to this request.
func (l *link) messageKey(ctx context.Context) uint64 {
	r, ok := ctx.Value(requestContextKey{}).(*requestContext)
	if !ok { // package protocol is publishing a notification to test a subscription, which is not part of a request
		l.subscriptions++
		return mix(mix(l.world.s.seed, uint64(l.client.id)<<8|uint64(l.node)), 1<<41+l.subscriptions)
	}
	r.n++
	return mix(r.key, r.n)
}
