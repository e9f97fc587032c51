package goredis

import (
	"errors"
	"strings"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/role"
	"github.com/redlatch/redlatch/pool"
)

// A sendFunc is the type of [driver.Sender.Send].
type sendFunc = func(*driver.ClientCall) (reply any, resent bool, err error)

// atHome returns a function that is like send, but fails for a key that a Ring has moved: see [driver.Rings.AtHome].
func (c *commander) atHome(send sendFunc) sendFunc {
	if len(c.rings) == 0 {
		return send
	}
	return func(call *driver.ClientCall) (reply any, resent bool, err error) {
		key, ok := driver.FirstKey(call.Args)
		if !ok {
			return send(call)
		}
		void := c.rings.AtHome(&call.Context, driver.RingRequest{
			Key:      key,
			Releases: driver.RoleOf(call.Args) == role.Releases,
			Echo:     func() (any, error) { return c.echo(call, key) },
			Send:     func() { reply, resent, err = send(call) },
		})
		if void != nil && !lacksScript(err) { // the caller then sends the text, without which a release would miss a substitute
			return nil, resent, void
		}
		return reply, resent, err
	}
}

// lacksScript reports whether err is the error reply NOSCRIPT.
func lacksScript(err error) bool {
	refusal, ok := errors.AsType[*pool.ServerError](err)
	return ok && strings.HasPrefix(refusal.Message, "NOSCRIPT")
}

// echo runs [driver.EchoScript] with the context of call.
func (c *commander) echo(call *driver.ClientCall, key string) (any, error) {
	_, send := c.client.Command(&call.Context, []any{"eval", driver.EchoScript, 1, key, ""})
	reply, err := send()
	if err != nil {
		return nil, c.explain(unknown, err)
	}
	return reply, nil
}
