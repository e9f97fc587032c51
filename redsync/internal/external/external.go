// Package external lets the lock use a pool from outside redlatch, such as one of the original redsync.
package external

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/nilable"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/reworded"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync/redis"
)

// A Node is a node that uses a pool from outside redlatch. Such a pool implements only redsync's interface.
// The node therefore uses only SetNX, Get, PTTL, and scripts with the same arguments and replies as redsync's own
// scripts. Pools that imitate Redis, for example in tests, are supported too.
//
// If the pool comes from the original redsync module, the node also runs the scripts for restarts, the wait queue, top-ups
// and WithMinHold. Such a pool cannot subscribe to notifications, so its clients poll while they wait.
//
// A Node does not implement protocol.Bounded, because it cannot promise to answer within the request's timeout:
// some pools ignore the context passed to Get.
type Node struct {
	pool    redis.Pool
	id      any
	own     []any // the clients of a known library that id consists of
	shared  any   // see [protocol.Sharer]
	resends bool  // the client library might send a SET NX twice without reporting it
	known   bool  // the pool comes from the original redsync, so it talks to a real Redis server
	pooled  bool  // see [driver.Sender.Pooled]
	votes   bool  // the node is one of several, so a try must learn which client has split its vote

	multiplexes bool // see [traits.Traits]
	dropsReply  bool // the client does not wait for the reply of a cancelled command

	rings    driver.Rings
	state    *driver.State
	recovery driver.Recovery
}

var (
	_ protocol.Identified = (*Node)(nil)
	_ protocol.Idler      = (*Node)(nil)
	_ protocol.Sharer     = (*Node)(nil)
	_ protocol.Sized      = (*Node)(nil)
	_ traits.Pool         = (*Node)(nil)
)

// New returns a node that uses p, or nil if the client in p is nil. If p comes from the original redsync,
// two nodes with the same client have the same ID. The argument "votes" tells whether the node is one of several.
func New(p redis.Pool, votes bool) pool.Pool {
	n := &Node{pool: p, id: p, votes: votes, resends: true, pooled: true}
	if wrapper, ok := wrapperOf(p); ok {
		n.id, n.own = clientOf(wrapper)
		if n.id == nil {
			return nil
		}
		n.known, n.rings = true, driver.RingsOf(n.own)
		n.resends = wrapper.Type().PkgPath() != redsyncRedis+"redigo"
		n.multiplexes = slices.Contains(multiplexing, wrapper.Type().PkgPath())
		n.dropsReply = n.multiplexes || wrapper.Type().PkgPath() == redsyncRedis+"goredis/v8"
		n.recovery.Use(n.id)
		n.pooled = slices.ContainsFunc(n.own, func(client any) bool { return driver.PoolSize(client) > 0 })
	}
	n.shared = driver.SharedClient(n.id, n.own)
	n.state = driver.StateOf(n.shared)
	n.recovery.Share(n.state)
	return n
}

// SharedClient implements [protocol.Sharer].
func (n *Node) SharedClient() any { return n.shared }

// ID implements [protocol.Identified]. Two pools with the same client have the same ID.
func (n *Node) ID() any { return n.id }

// Idle implements [protocol.Idler].
func (n *Node) Idle() int { return driver.Idle(n.id) }

// PoolSize implements [protocol.Sized].
func (n *Node) PoolSize() int { return n.recovery.PoolSize }

// Traits implements [traits.Pool].
func (n *Node) Traits() traits.Traits {
	return traits.Traits{
		HasQueue:    n.pooled,
		Waits:       slices.ContainsFunc(n.own, driver.Waits),
		Multiplexes: n.multiplexes,
		Spreads:     n.recovery.Reload != nil || len(n.rings) > 0,
		Switches:    driver.HasMultiDB(n.own),
		KeepsHomes:  len(n.rings) > 0,
	}
}

// Rehashes implements [protocol.Rehasher].
func (n *Node) Rehashes() bool { return len(n.rings) > 0 || driver.HasMultiDB(n.own) }

// retries returns how many times Ask repeats a request whose connection was closed: see [protocol.Redis.Ask].
func (n *Node) retries() int {
	if n.state.Paused() {
		return 0
	}
	return n.Idle() + 1
}

// Ask implements [pool.Pool].
func (n *Node) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	return n.recovery.Ask(ctx, req, n.send)
}

// send sends req. If the connection turns out to be closed, send repeats the request on another connection. Repeating
// is safe, because no request changes a key that holds another client's value. If a repeated Acquire request finds that
// the key exists, send checks whether the first attempt created the key.
func (n *Node) send(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if err := req.Validate(); err != nil {
		return protocol.Answer{}, err
	}
	if req.NeedsFenceOrGuard() {
		return protocol.Answer{}, errNoFenceOrGuard
	}
	if len(n.own) == 0 { // a mock may know only SetNX
		req.Look, req.Identifies = "", false
	}
	bounded, cancel := n.bound(ctx, req)
	defer cancel()
	start := cmp.Or(req.FirstSent, time.Now())
	var broken error // the error of the previous attempt, which the server may or may not have executed
	for try, retries := 0, 0; try <= retries; try++ {
		again := broken != nil || !req.FirstSent.IsZero()
		a, err := n.askAtHome(bounded, req, start, again)
		if err == nil {
			a.Resent = again
			return a, nil
		}
		if errors.Is(err, scope.ErrLeftQueue) && broken == nil {
			return protocol.Answer{}, err
		}
		err = n.explain(ctx, bounded, req, err)
		switch {
		case errors.Is(err, pool.ErrNotSent) && broken != nil:
			return protocol.Answer{}, fmt.Errorf("%w; the retry failed: %v", broken, err)
		case !errors.Is(err, pool.ErrClosed):
			return protocol.Answer{}, err
		}
		if broken == nil {
			retries = n.retries()
		}
		broken = err
	}
	n.state.Pause()
	return protocol.Answer{}, broken
}

// bound returns the context that the pool receives for req. A client that multiplexes would return an awaited command as soon
// as the caller gives up, although that command stays on its way.
func (n *Node) bound(ctx context.Context, req protocol.Request) (context.Context, context.CancelFunc) {
	if n.multiplexes && scope.IsAwaited(ctx) {
		return context.WithTimeout(context.WithoutCancel(ctx), scope.AwaitLimit)
	}
	return driver.WithTimeout(ctx, req.Timeout)
}

var errNoFenceOrGuard = protocol.NotSent(fmt.Errorf("redsync: %w: this pool supports neither fencing tokens nor the restart guard: use a pool of the packages below redlatch/redsync/redis", protocol.ErrUnsupported))

// ask sends req on one connection. If req was sent before, the "again" argument is true. The "queue" argument is the timer
// that cancels ctx, or nil.
func (n *Node) ask(ctx context.Context, req protocol.Request, start time.Time, again bool, queue *queueTimer) (protocol.Answer, error) {
	if n.dropsReply && req.Op == protocol.Acquire {
		var stop func() bool
		ctx, stop = driver.KeepingReply(ctx)
		defer stop()
	}
	if n.dropsReply && queue != nil {
		ctx = stepContext{Context: ctx, queue: queue}
	}
	conn, err := n.pool.Get(ctx)
	if err == nil && nilable.IsNil(conn) {
		err = errors.New("the pool's Get returned neither a connection nor an error")
	}
	if err != nil {
		return protocol.Answer{}, protocol.NotSent(err)
	}
	defer conn.Close()
	if _, overtaken := scope.Overtaken(ctx); overtaken { // Get can take long, and some connections ignore ctx
		return protocol.Answer{}, protocol.NotSent(ctx.Err())
	}
	if req.PrepareRetain(); !n.known {
		req.RetainAs = "" // a pool of an unknown type might not support the script for WithMinHold
	}
	if a, done, err := n.askWithQueue(conn, req, start, again); done {
		return a, err
	}
	return n.askWithoutQueue(conn, req, start, again)
}

// askWithoutQueue sends req without using the wait queue.
func (n *Node) askWithoutQueue(conn redis.Conn, req protocol.Request, start time.Time, again bool) (protocol.Answer, error) {
	switch req.Op {
	case protocol.Acquire:
		a, err := setNX(conn, req)
		switch {
		case err != nil || a.State != protocol.Other:
			return a, err
		case again || n.resends && (!req.Reused || time.Since(start) >= driver.ReadTimeout(n.own)),
			n.votes && req.Explain && !req.Reused:
			checked, err := notSet(conn, req, start)
			checked.Server, checked.Origin, checked.NearlyFull = a.Server, a.Origin, a.NearlyFull
			return checked, err
		}
		// The key exists. If the program reuses lock values, the key might even hold req.Value. Assume that another
		// client set it anyway: the alternative, that the client library sent this SET NX twice, is very rare.
		return a, nil
	case protocol.Extend:
		return run(conn, req, extendScript, int(req.Expiry.Milliseconds())) // an int, as in redsync
	case protocol.Release:
		if req.RetainAs != "" {
			a, err := run(conn, req, retainScript, req.RetainAs, req.Expiry.Milliseconds())
			a.Retained = a.State == protocol.Yes
			return a, err
		}
		return run(conn, req, releaseScript)
	}
	if req.Identifies {
		return identify(conn, req)
	}
	if req.Lengthen && n.known { // a pool of an unknown type might not support the script
		return lengthen(conn, req)
	}
	return readKey(conn, req)
}

// setNX sets the key of an Acquire, unless the key exists.
func setNX(conn redis.Conn, req protocol.Request) (protocol.Answer, error) {
	if req.Look != "" {
		script, keyAndArgs := req.LookScript()
		reply, err := conn.Eval(redis.NewScript(1, script.Text, script.Hash), keyAndArgs...)
		if err != nil {
			return protocol.Answer{}, err
		}
		return req.LookAnswer(plain(reply))
	}
	switch set, err := conn.SetNX(req.Name, req.Value, req.Expiry.Truncate(time.Millisecond)); {
	case err != nil:
		return protocol.Answer{}, err
	case set:
		return protocol.Answer{State: protocol.Yes}, nil
	}
	return protocol.Answer{State: protocol.Other}, nil
}

// identify serves a Check that asks who the server is.
func identify(conn redis.Conn, req protocol.Request) (protocol.Answer, error) {
	script, keyAndArgs := req.BeatScript()
	reply, err := conn.Eval(redis.NewScript(1, script.Text, script.Hash), keyAndArgs...)
	if err != nil {
		return protocol.Answer{}, err
	}
	return req.BeatAnswer(plain(reply))
}

// lengthen serves a Check that lengthens the key.
func lengthen(conn redis.Conn, req protocol.Request) (protocol.Answer, error) {
	reply, err := conn.Eval(checkScript, req.Name, req.Value, req.Expiry.Milliseconds())
	if err != nil {
		return protocol.Answer{}, err
	}
	pair, _ := reply.([]any)
	if len(pair) != 2 {
		return readKey(conn, req)
	}
	ttl, _ := pair[1].(int64) // negative if the end of the key is unknown
	a := protocol.Answer{State: protocol.Other, TTL: time.Duration(max(ttl, 0)) * time.Millisecond}
	switch pair[0] {
	case int64(1):
		a.State = protocol.Yes
	case int64(-1):
		a.State = protocol.Absent
	}
	return a, nil
}

// notSet returns the answer to an Acquire request whose SET NX found an existing key. The command might have been sent
// twice, so notSet checks whether the first attempt created the key.
//
// Exclusion: only the key of that attempt counts as a grant, and not an older key with the same value.
func notSet(conn redis.Conn, req protocol.Request, start time.Time) (protocol.Answer, error) {
	conn = reader{Conn: conn, withoutPTTL: errUnreadable} // without Get, the key counts as taken, as in redsync
	value, err := conn.Get(req.Name)
	switch {
	case err != nil && !isReplyToGet(err, req.Name):
		return protocol.Answer{}, err
	case err != nil, value != req.Value: // the key is gone, is not a string, or holds the value of another client
		return protocol.Answer{State: protocol.Other, Owner: value}, nil
	}
	ttl, err := conn.PTTL(req.Name)
	if err != nil {
		return protocol.Answer{}, err
	}
	return req.AnswerSentTwice(ttl, time.Since(start))
}

var (
	checkScript   = scriptOf("check")
	extendScript  = scriptOf("extend")
	releaseScript = scriptOf("release")
	retainScript  = scriptOf("retain")
)

func scriptOf(name string) *redis.Script {
	s := protocol.Scripts()[name]
	return redis.NewScript(1, s.Text, s.Hash)
}

// run runs one of the scripts, and interprets its reply as redsync does: -1 means that the key does not exist, 0 means
// failure, and any other reply means success.
func run(conn redis.Conn, req protocol.Request, script *redis.Script, args ...any) (protocol.Answer, error) {
	reply, err := conn.Eval(script, append([]any{req.Name, req.Value}, args...)...)
	switch {
	case err != nil:
		return protocol.Answer{}, err
	case reply == int64(-1):
		return protocol.Answer{State: protocol.Absent}, nil
	case reply != int64(0):
		return protocol.Answer{State: protocol.Yes}, nil
	}
	// A reply of 0 is ambiguous: redsync's Extend script returns it both for another client's key and for a missing
	// key. Read the key to find out which. If the key now holds req.Value, it was set after the script ran, so the
	// request has still failed.
	a, err := readKey(conn, req)
	if a.State == protocol.Yes {
		a.State = protocol.Other
	}
	return a, err
}

// readKey returns the state of the key without running a script.
func readKey(conn redis.Conn, req protocol.Request) (protocol.Answer, error) {
	conn = reader{Conn: conn, withoutGet: errUnreadable} // without PTTL, the time to live is unknown
	value, err := conn.Get(req.Name)
	switch {
	case err != nil:
		return protocol.Answer{}, err
	case value == "":
		return protocol.Answer{State: protocol.Absent}, nil
	}
	a := protocol.Answer{State: protocol.Other, Owner: value}
	if value == req.Value {
		a = protocol.Answer{State: protocol.Yes}
	}
	a.TTL, err = conn.PTTL(req.Name)
	switch {
	case err != nil:
		return protocol.Answer{}, err
	case a.TTL == -2 || a.TTL == -2*time.Millisecond: // the key just expired; client libraries report -2 ns or -2 ms
		return protocol.Answer{State: protocol.Absent}, nil
	case a.TTL < 0:
		a.TTL = protocol.NoExpiry
	}
	return a, nil
}

// isReplyToGet reports whether err stands for a null reply or an error reply. The pools of redsync do not recognize the
// error for a null reply once a hook has wrapped it.
func isReplyToGet(err error, name string) bool {
	return reworded.Null(err, name) || errors.As(suspectedRefusal(err, name), new(*pool.ServerError))
}

// errorReply matches the error code, such as ERR, at the start of a server's error reply.
var errorReply = regexp.MustCompile(`^[A-Z]+ `)

// beginsWithCode reports whether err is an error reply. A hook can also put a word such as SET before another error.
func beginsWithCode(err error) bool {
	return errorReply.MatchString(err.Error()) && !reworded.LacksReply(err)
}

// suspectedRefusal is like refusalOf, but also accepts a reply that is only quoted in err, the error of the command args.
// The result must not become the error of a request: see package reworded.
func suspectedRefusal(err error, args ...any) error {
	if reply := reworded.Refusal(err, args...); reply != "" {
		return driver.Refusal(reply, err)
	}
	return refusalOf(err)
}

// refusalOf returns a [*pool.ServerError] if err is an error reply of a server. Otherwise it returns err.
func refusalOf(err error) error {
	var rueidis interface {
		error
		IsNoScript() bool
	}
	switch {
	case beginsWithCode(err):
		return &pool.ServerError{Message: err.Error(), Err: err}
	case errors.As(err, &rueidis): // rueidis strips the "ERR " prefix, so restore it
		return &pool.ServerError{Message: "ERR " + rueidis.Error(), Err: err}
	}
	return err
}

// explain converts the error of a client library to an error that package pool defines.
func (n *Node) explain(ctx, bounded context.Context, req protocol.Request, err error) error {
	var network net.Error
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded),
		errors.As(err, &network) && network.Timeout(), bounded.Err() != nil:
		return protocol.NoAnswer(req.Timeout)
	case driver.Broken(err):
		return driver.Closed(err)
	case beginsWithCode(err) && driver.HasCluster(n.own):
		return driver.ClusterRefusal(err.Error(), err)
	}
	return refusalOf(err)
}
