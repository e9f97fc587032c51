package external

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/redsync/redis"
)

// askAtHome is like askWithinQueueLimit, but fails for a name that a Ring has moved: see [driver.Rings.AtHome].
func (n *Node) askAtHome(ctx context.Context, req protocol.Request, start time.Time, again bool) (protocol.Answer, error) {
	if len(n.rings) == 0 {
		return n.askWithinQueueLimit(ctx, req, start, again)
	}
	var a protocol.Answer
	var err error
	name := req.Name
	void := n.rings.AtHome(ctx, driver.RingRequest{
		Key:      name,
		Releases: req.Op == protocol.Release,
		Echo:     func() (any, error) { return n.echo(ctx, name) },
		Send:     func() { a, err = n.askWithinQueueLimit(ctx, req, start, again) },
	})
	if void != nil {
		return protocol.Answer{}, void
	}
	return a, err
}

// echo runs [driver.EchoScript].
func (n *Node) echo(ctx context.Context, key string) (any, error) {
	conn, err := n.pool.Get(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Eval(redis.NewScript(1, driver.EchoScript, driver.EchoHash), key, "")
}
