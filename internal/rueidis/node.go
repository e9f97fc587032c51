// Package rueidis contains the code that the drivers for rueidis and for its fork valkey-go share.
// It imports neither library.
//
// Both libraries send all commands through a few connections, and match replies to commands by their order. When a
// caller stops waiting, the library can therefore discard the reply and keep the connection open. Both libraries open a
// connection only when a command needs it.
package rueidis

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// A Client describes a client of either library.
type Client struct {
	ID      any  // identifies the client
	Cluster bool // the client is connected to a Redis Cluster

	// Do sends one command. It returns the reply in the form that the library's method ToAny uses. If the "last" flag
	// is set, Do makes the server close the connection after the reply.
	Do func(ctx context.Context, args []any, last bool) (any, error)

	// DoBlocking is like Do, but marks the command as blocking. The client then sends the command on a connection of its
	// own, and closes that connection if ctx ends first. DoBlocking may be nil.
	DoBlocking func(ctx context.Context, args []any, last bool) (any, error)

	// DoAll sends the commands in one write, and returns one result for each command.
	DoAll func(ctx context.Context, commands [][]any) []driver.Result

	Dedicate Dedicate // nil if the client does not support subscriptions

	// Nodes returns the known masters and replicas of a Redis Cluster. It is nil for other clients.
	Nodes func() []Client

	// Servers is like Nodes, but also returns the address of each server.
	Servers func() map[string]Client

	// Own contains the clients that [driver.Unwrap] has found in ID.
	Own []any
}

// NewNode returns a node that sends each command on its own through the client c.
func NewNode(c Client) *driver.Node {
	cm := newCommander(c)
	return cm.node(cm)
}

// NewBatchingNode is like [NewNode], but sends the commands of concurrent calls in batches.
func NewBatchingNode(c Client) *driver.Node {
	if c.Cluster { // no batching, because the commands might have to go to different servers
		return NewNode(c)
	}
	cm := newCommander(c)
	return cm.node(driver.Batching(cm))
}

// node returns a node that sends its commands through front, which is c or passes them to c.
func (c *commander) node(front pool.Commander) *driver.Node {
	n := driver.NewSharingNode(c.client.ID, c.shared, front)
	if c.client.Nodes != nil {
		n.Masters = c.masters
	}
	return n
}

type commander struct {
	client Client
	shared any // see [pool.Sharer]
	aside  *aside.Group

	clusterNode bool // the server is a master or a replica of a Redis Cluster
}

var (
	_ driver.Batcher = (*commander)(nil)
	_ pool.Detourer  = (*commander)(nil)
	_ pool.Starter   = (*commander)(nil)
)

func newCommander(c Client) *commander {
	shared := driver.SharedClient(c.ID, c.Own)
	return &commander{client: c, shared: shared, aside: &driver.StateOf(shared).Aside}
}

// Detour implements [pool.Detourer].
func (c *commander) Detour() pool.Commander { return newDetour(*c) }

// Idle implements [pool.Commander]. It returns 16 for every client, because clients do not report their number of
// connections. By default, a client has 4 connections to a server, or 1 connection to each server of a Redis Cluster.
// The option PipelineMultiplex can increase these numbers. The value 16 is still enough in that case, because the
// client detects most closed connections by itself.
func (c *commander) Idle() int { return 16 }

// Do implements [pool.Commander]. The client ignores ctx while it waits for a connection that another call is dialling.
// It also ignores ctx if 1024 commands are in progress, because the connection then has no room for another command. Do
// therefore uses a separate goroutine if the call can time out or be cancelled.
func (c *commander) Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error) {
	if err := ctx.Err(); err != nil {
		return nil, false, pool.NotSent(err)
	}
	bounded, cancel := driver.WithTimeout(ctx, timeout)
	defer cancel()
	s := &sending{Context: bounded}
	reply, err = c.send(s, args, false)
	return c.conclude(ctx, timeout, args, s, reply, err)
}

// conclude returns the results of Do, whose first attempt s has returned the last two arguments. It repeats a command
// that a replica has refused.
func (c *commander) conclude(ctx context.Context, timeout time.Duration, args []any, s *sending, reply any, err error) (_ any, resent bool, _ error) {
	bounded := s.Context
	for try := 1; ; try++ {
		times := s.times.Load()
		resent = resent || times > 1
		if err == nil {
			return reply, resent, nil
		}
		err = explain(ctx, bounded, timeout, times == 1, err)
		if !driver.ReadOnly(err) || try == maxReadOnlyTries {
			return nil, resent, err
		}
		c.send(&sending{Context: bounded}, probe(args), true)
		s = &sending{Context: bounded}
		reply, err = c.send(s, args, false)
	}
}

// send passes a command to the client, and returns when s is done at the latest.
func (c *commander) send(s *sending, args []any, last bool) (any, error) {
	do := func() (reply any, err error) {
		defer recoverCrossSlot(&err)
		return c.client.Do(s, args, last)
	}
	if s.Done() == nil {
		return do()
	}
	return aside.Run(s.Context, c.aside, nil, do, func(any) {})
}

// probe returns a command without effect that the client routes like args. The probe selects the connection to close.
// The caller's own command must not be used for that, because it would bypass the hooks for single commands.
func probe(args []any) []any {
	if _, keys, _ := Words(args); keys != nil {
		return []any{"PTTL", keys[0]}
	}
	return []any{"PING"}
}

// DoAll implements [driver.Batcher]. A command counts as sent once the client has received it, because a wrapper can
// hide the moment of the write.
func (c *commander) DoAll(ctx context.Context, timeout time.Duration, commands []*driver.Batched) []driver.Result {
	results := make([]driver.Result, len(commands))
	wanted, places := make([][]any, 0, len(commands)), make([]int, 0, len(commands))
	for i, command := range commands {
		if command.Begin() {
			wanted, places = append(wanted, command.Args), append(places, i)
		}
	}
	if len(wanted) == 0 {
		return results
	}
	bounded, cancel := driver.WithTimeout(ctx, timeout)
	defer cancel()
	s := &sending{Context: bounded}
	for i, r := range c.client.DoAll(s, wanted) {
		times := s.times.Load()
		if r.Resent = times > 1; r.Err != nil {
			r.Err = explain(ctx, bounded, timeout, times == 1, r.Err)
		}
		if driver.ReadOnly(r.Err) { // the caller then uses Do, which finds a connection to the new master
			r.Err = driver.Replaced(r.Err)
		}
		results[places[i]] = r
	}
	return results
}

// maxReadOnlyTries is the maximum number of attempts for a command that servers refuse with READONLY. When a server
// becomes a replica, the client keeps its old connections to this server, and chooses one of them at random for each
// command. Do therefore repeats the command until a connection leads to the new master. Before each retry, Do asks the
// server to close a connection, which the client also chooses at random. With the usual 4 connections, fewer than one
// in a million commands use up their attempts.
const maxReadOnlyTries = 16

// A sending value is the context that Do and DoAll pass to the client.
type sending struct {
	context.Context
	times atomic.Int32
}

// Deadline reports no deadline, even if the wrapped context has one. If the client saw a deadline, it might reserve the
// connection for this command. It would then ignore cancellation, and would close the connection at the deadline even
// if other calls needed it.
func (s *sending) Deadline() (time.Time, bool) { return time.Time{}, false }

// Err implements context.Context, and counts how often it is called. The client calls Err before each attempt to send a
// command, so the count shows whether the command was resent. The client calls Err in a few other cases as well, for
// example after a failure. As a result, a command can be reported as resent even if it was sent only once.
//
// The count is needed because the client resends commands without reporting it. It resends a command that the server
// has refused, for example with MOVED. It also resends a command if the connection breaks after its ConnLifetime has
// passed, even if the server has executed the command. The count stays 0 if a wrapper derives its own context.
func (s *sending) Err() error {
	s.times.Add(1)
	return s.Context.Err()
}

// Words splits a command into the words before the key, the key, and the words after the key. In a Redis Cluster, the
// clients need the key to find the server. If the command has no key, the first result contains all words. If the
// command has several keys, the second result contains only the first key. This key is enough, because a Redis Cluster
// requires all keys of a command to be on the same server.
func Words(args []any) (before, keys, after []string) {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = driver.Text(arg)
	}
	if i := key(words); i > 0 && i < len(words) {
		return words[:i], words[i : i+1], words[i+1:]
	}
	return words, nil, nil
}

// key returns the index of the first key in a command, or 0 if the command has no key.
func key(words []string) int {
	switch words[0] {
	case "GET", "SET", "DEL", "PTTL":
		return 1
	case "EVAL", "EVALSHA":
		if len(words) > 2 && words[2] != "0" {
			return 3
		}
	}
	return 0
}
