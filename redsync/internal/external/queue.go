package external

import (
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync/redis"
)

// askWithQueue sends req by running one of the wait queue's scripts. It sends nothing and returns done == false if req
// does not involve the queue, if the pool is of an unknown type, or if the server has recently rejected the queue's
// scripts. Clients in the queue poll, because the pool cannot subscribe to notifications.
func (n *Node) askWithQueue(conn redis.Conn, req protocol.Request, start time.Time, again bool) (a protocol.Answer, done bool, err error) {
	req.Listens = false
	script, keysAndArgs, ok := req.QueueScript()
	if ok && n.state.Refusals.Moving(req.Name) {
		a, err = n.askWithoutQueue(conn, req, start, again)
		a.Queued = err == nil && req.Op == protocol.Release && req.Again
		return a, true, err
	}
	if !ok || !n.known || n.state.Refusals.Recent(req.Name) {
		return protocol.Answer{}, false, nil
	}
	reply, err := conn.Eval(redis.NewScript(2, script.Text, script.Hash), keysAndArgs...)
	if err == nil {
		a, err = req.QueueAnswer(plain(reply))
		return a, true, err
	}
	refusal := suspectedRefusal(err, keysAndArgs...)
	if !errors.As(refusal, new(*pool.ServerError)) {
		return protocol.Answer{}, true, err
	}
	a, err = n.askWithoutQueue(conn, req, start, again)
	if err == nil { // the plain command succeeded, so the server rejects only the queue's script
		n.state.Refusals.Note(req.Name, refusal)
		a.Queued = req.Op == protocol.Release && req.Again && !protocol.Forbidden(refusal)
	}
	return a, true, err
}

// plain converts the byte slices in reply to strings, because some client libraries return byte slices.
func plain(reply any) any {
	if text, ok := reply.([]byte); ok {
		return string(text)
	}
	list, _ := reply.([]any)
	for i, word := range list {
		if text, ok := word.([]byte); ok {
			list[i] = string(text)
		}
	}
	return reply
}
