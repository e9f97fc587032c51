package protocol

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/redlatch/redlatch/internal/reworded"
	"github.com/redlatch/redlatch/internal/scope"
)

// eval runs a script, for which args is the EVALSHA command.
func (c *conversation) eval(s *Script, args []any) (any, error) {
	cmd := c.prepare(s, args)
	return c.replyTo(cmd, c.send(cmd.args))
}

// buildScript returns the first command of a request that needs a script, for the keys k. The command leaves out the optional
// helper keys that the server has recently refused.
func (c *conversation) buildScript(k *lockKeys) prepared {
	c.PrepareRetain()
	if k.queue == nil || c.redis.refusals.Recent(c.Name) {
		c.noQueue = true
		c.queueRefused = k.queue != nil && c.redis.refusals.Moving(c.Name)
	}
	if c.redis.refusals.refusesBooking(c.Name) {
		c.Booking = 0
	}
	if c.Pass != nil && !c.mayPass() {
		c.Pass = nil
	}
	wanted := c.helpers()
	if c.noQueue {
		wanted &^= withQueue
	}
	cmd := c.prepare(c.command(k, wanted, c.bookingWords(wanted)))
	cmd.helpers = wanted
	return cmd
}

// prepare returns the command that runs a script, usually by its hash. With a busy client, a request
// may have time for only one command. Once the server has missed a script, requests therefore begin
// with the whole script until one of them has a reply.
//
// An overdue renewal always sends the whole script. Hundreds of them can wait in the client's queue
// during a restart, and each NOSCRIPT would send one to the end of that queue. The same applies to a burst of
// tries by a client that has not met the server yet.
func (c *conversation) prepare(s *Script, args []any) prepared {
	overdue := c.Op == Extend && scope.IsOverdueRenewal(c.ctx)
	first := s == &lookSetScript && c.Look == AnyServer
	if overdue || first || slices.Contains(c.redis.refusals.missing.all(), s) {
		return prepared{script: s, args: s.insteadOfHash(args), whole: true}
	}
	return prepared{script: s, args: args}
}

// replyTo returns the reply to cmd after its first attempt. If the server has not loaded the script,
// replyTo sends the whole script.
func (c *conversation) replyTo(cmd prepared, first attempt) (any, error) {
	reply, err := c.retry(cmd.args, first)
	refusal := cmd.suspectedRefusal(err)
	if refusedWith(refusal, "") && c.outlastsContext() {
		c.ctx = context.WithoutCancel(c.ctx)
	}
	if !cmd.isSet() && refusedWith(refusal, "NOSCRIPT") {
		c.redis.refusals.missing.add(cmd.script)
		cmd.whole = true
		reply, err = c.do(cmd.script.insteadOfHash(cmd.args)...)
	}
	if err == nil || refusedWith(cmd.suspectedRefusal(err), "") {
		c.noteLoaded(cmd)
	}
	return reply, err
}

// suspectedRefusal returns a [*ServerError] if the error of a script quotes an error reply, and otherwise err. The result
// only selects the next command, and must not become the error of the request: see package reworded.
func (cmd prepared) suspectedRefusal(err error) error {
	if err == nil || cmd.isSet() {
		return err
	}
	if errors.Is(err, ErrNotSent) || refusedWith(err, "") {
		return err
	}
	if reply := reworded.Refusal(err, cmd.script.insteadOfHash(cmd.args)...); reply != "" {
		return &ServerError{Message: reply, Err: err}
	}
	return err
}

// outlastsContext reports whether the context has ended, but a refused command must still be replaced by one that the server
// accepts. That is true of an awaited release, because no pending release follows it.
func (c *conversation) outlastsContext() bool {
	return c.Op == Release && c.ctx.Err() != nil && scope.IsAwaited(c.ctx)
}

// noteLoaded records that the server has replied to cmd, so that later requests use the hash again.
func (c *conversation) noteLoaded(cmd prepared) {
	if cmd.whole {
		c.redis.refusals.missing.remove(cmd.script)
	}
}

// insteadOfHash returns the EVAL for an EVALSHA.
func (s *Script) insteadOfHash(command []any) []any {
	command = slices.Clone(command) // the driver may still read the slice of an earlier attempt
	command[0], command[1] = "EVAL", s.Text
	return command
}

// A scriptSet is a hint that many goroutines read. Of concurrent changes, one can be lost.
type scriptSet struct{ list atomic.Pointer[[]*Script] }

func (set *scriptSet) all() []*Script {
	if list := set.list.Load(); list != nil {
		return *list
	}
	return nil
}

func (set *scriptSet) add(s *Script) {
	list := append(set.without(s), s)
	set.list.Store(&list)
}

func (set *scriptSet) remove(s *Script) {
	list := set.without(s)
	set.list.Store(&list)
}

func (set *scriptSet) without(s *Script) []*Script {
	return slices.DeleteFunc(slices.Clone(set.all()), func(other *Script) bool { return other == s })
}
