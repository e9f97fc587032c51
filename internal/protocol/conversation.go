package protocol

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/message"
)

// conclude adds what the earlier commands of a request mean for the result of its last command.
func (c *conversation) conclude(a Answer, err error) (Answer, error) {
	a.Resent = c.resent
	if c.sent && errors.Is(err, ErrNotSent) || c.resentByClient && refusedWith(err, "") {
		err = &unknownOutcome{err}
	}
	return a, err
}

// unknownOutcome is the error of a request whose last command was refused or not sent, but whose
// earlier commands might have taken effect. It does not match ErrNotSent or ServerError, because
// these errors mean that the request had no effect. Apart from that, it matches the same errors as
// err.
type unknownOutcome struct{ err error }

func (e *unknownOutcome) Error() string               { return e.err.Error() }
func (e *unknownOutcome) Word(s message.Style) string { return s.Error(e.err) }
func (e *unknownOutcome) Is(target error) bool {
	return target != ErrNotSent && errors.Is(e.err, target)
}
func (e *unknownOutcome) As(target any) bool {
	_, refusal := target.(**ServerError)
	return !refusal && errors.As(e.err, target)
}

// A conversation holds the state of a running Ask.
type conversation struct {
	redis  *Redis
	ctx    context.Context
	start  time.Time
	sent   bool // a command was sent, and the server has not refused it
	resent bool // a command may have been sent again after its reply was lost

	resentByClient bool // the client library may have sent a command again, for an unknown reason

	noQueue      bool // the request avoids the wait queue
	queueRefused bool // the server temporarily denies access to the wait queue
	Request
}

// A prepared command is ready to be sent. Its other fields tell how to read the reply.
type prepared struct {
	args    []any
	script  *Script // nil for a plain SET
	whole   bool    // args contains the text of the script instead of its hash
	helpers helpers // the helper keys in args
}

func (cmd prepared) isSet() bool { return cmd.script == nil }

// ask serves the request from its beginning.
func (c *conversation) ask() (Answer, error) {
	cmd, err := c.build()
	if err != nil {
		return Answer{}, err
	}
	return c.complete(cmd, c.send(cmd.args))
}

// later returns the function that completes a request with its remaining step.
func (c *conversation) later(step func(*conversation) (Answer, error)) func(context.Context) (Answer, error) {
	rest := *c // a copy, so that a call with a prompt answer stays on the stack
	return func(ctx context.Context) (Answer, error) {
		rest.ctx = ctx
		return rest.conclude(step(&rest))
	}
}

// laterKeyCheck returns the function that completes a request with [conversation.checkResentAcquire].
func (c *conversation) laterKeyCheck(refused Answer) func(context.Context) (Answer, error) {
	return c.later(func(c *conversation) (Answer, error) { return c.checkResentAcquire(refused) })
}

// failWith returns the function for a request that has already failed.
func failWith(err error) func(context.Context) (Answer, error) {
	return func(context.Context) (Answer, error) { return Answer{}, err }
}

// waitFor waits for a started command. It does so even after the timeout, because the command may have taken effect.
func (c *conversation) waitFor(finish Finish) attempt {
	reply, resent, err := finish(c.ctx)
	return attempt{via: c.redis.commander, reply: reply, resent: resent, err: err}
}

// complete returns the answer after the first attempt of cmd. It sends any further commands that the request needs.
func (c *conversation) complete(cmd prepared, first attempt) (Answer, error) {
	reply, err := c.replyTo(cmd, first)
	refusal := cmd.suspectedRefusal(err)
	if refusesKeys(refusal) && cmd.helpers != c.required() {
		if c.books(cmd.helpers) {
			return c.withoutBooking()
		}
		if c.passes(cmd.helpers) && !slotMoves(refusal) { // a moving slot would refuse the permit's own queue too, and slowly
			return c.withoutPass()
		}
		reply, err = c.withoutOptionalKeys(cmd, refusal)
		cmd.helpers = c.required()
	}
	switch {
	case err == errNotRetained: // c.RetainAs is empty now, so the request has become a plain release
		return c.ask()
	case err != nil:
		return Answer{}, c.whyRefused(err)
	}
	a, err := c.read(cmd, reply)
	if c.needsKeyCheck(cmd, a.State) {
		return c.checkResentAcquire(a)
	}
	return a, err
}

// withoutOptionalKeys repeats the request after the server has denied access to the keys of the refused command.
func (c *conversation) withoutOptionalKeys(refused prepared, refusal error) (any, error) {
	reply, err := c.eval(c.command(c.redis.keys.of(c.Name), c.required(), noBooking))
	if err == nil && refused.helpers&withQueue != 0 {
		c.redis.refusals.Note(c.Name, refusal)
		c.queueRefused = !Forbidden(refusal)
	}
	return reply, err
}

// needsKeyCheck reports whether cmd is a SET, and has found a key that an earlier attempt might have set.
func (c *conversation) needsKeyCheck(cmd prepared, found State) bool {
	namesNoOwner := cmd.isSet() || cmd.script == &lookSetScript
	return namesNoOwner && found == Other && c.mayFindOwnKey()
}

// refusesKeys reports whether the server may have refused a command because of its keys. Only then
// is it worth repeating the command without its optional keys.
func refusesKeys(err error) bool {
	return refusedWith(err, "") && !errors.Is(err, ErrNotSent) && !errors.Is(err, ErrClosed) && !refusedWith(err, "QUARANTINE")
}

// Forbidden reports whether err means that the server permanently refuses a command. Either the
// server does not support the command, or the user is not allowed to run it. A proxy can refuse
// commands in the same way. Forbidden returns false for temporary errors, for example if the server
// has reached its limit of connections.
func Forbidden(err error) bool {
	return refusedWith(err, "NOPERM") || refusedWith(err, "CROSSSLOT") ||
		refusedWith(err, "ERR") && !refusedWith(err, "ERR max number of clients") && !slotMoves(err)
}

// slotMoves reports whether a Redis Cluster has refused a command because it is moving the slot. A script that is already
// running receives the error about a "non local key" for a key that it has just emptied.
func slotMoves(err error) bool {
	return refusedWith(err, "TRYAGAIN") || refusedWith(err, "ASK ") ||
		refusedWith(err, "ERR") && strings.Contains(withoutArguments(err.Error()), "to access a non local key")
}

// mayFindOwnKey reports whether an earlier attempt of this Acquire might have set the key. If other clients use the same
// value, a false suspicion would release their key, so it counts only once the client's read timeout has passed.
//
// Exclusion: only an earlier attempt of this request lets a key with the same value count as a grant.
func (c *conversation) mayFindOwnKey() bool {
	hides := c.redis.own != nil && c.redis.own.HidesResends()
	return c.resent || (hides && (!c.Reused || time.Since(c.start) >= c.redis.own.ReadTimeout()))
}

// checkResentAcquire decides whether an Acquire request succeeded if it was sent twice and the
// second attempt found an existing key. It reads the key to find out whether the first attempt
// created the key. The argument is the answer to the second attempt.
func (c *conversation) checkResentAcquire(refused Answer) (Answer, error) {
	check := c.Request
	check.Op = Check
	a, err := c.stateAndTTL(c.eval(check.command(c.redis.keys.of(c.Name), 0, noBooking)))
	switch {
	case err != nil:
		return Answer{}, err
	case a.State == Yes:
		if a, err = c.sentTwice(a.TTL); err != nil {
			return Answer{}, err
		}
	case a.State == Absent:
		a = Answer{State: Other} // another client's key has expired in the meantime
	}
	a.Server, a.Origin, a.NearlyFull = refused.Server, refused.Origin, refused.NearlyFull
	return a, nil
}

// sentTwice answers an Acquire that was sent twice, and has found its own value in the key.
func (c *conversation) sentTwice(ttl time.Duration) (Answer, error) {
	return c.AnswerSentTwice(ttl, time.Since(cmp.Or(c.FirstSent, c.start)))
}

// errNotRetained is returned by [conversation.do] if RetainUntil has passed before the command could be
// sent.
var errNotRetained = errors.New("RetainUntil has passed")

const (
	firstKey  = 3 // the index of a script's first key, after EVALSHA, the hash and the number of keys
	retainTTL = 2 // the index of the time to live among the arguments of retain.lua, after the old and the new value
)

// retimed returns a copy of a command that runs retain.lua. In the copy, the time to live is the
// time that is left until RetainUntil. If no time is left, retimed returns nil.
func (c *conversation) retimed(command []any) []any {
	if c.PrepareRetain(); c.RetainAs == "" {
		return nil
	}
	command = slices.Clone(command) // the driver may still read the slice of an earlier attempt
	keys := command[2].(int64)
	command[firstKey+keys+retainTTL] = c.milliseconds()
	return command
}

// An attempt is the result of passing a command to a Commander once.
type attempt struct {
	via    Commander
	reply  any
	resent bool
	err    error
}

// do sends a command, with the retries of [conversation.retry].
func (c *conversation) do(args ...any) (any, error) { return c.retry(args, c.send(args)) }

// send makes the first attempt of a command.
func (c *conversation) send(args []any) attempt { return c.sendVia(c.redis.route(c.Detour), args) }

// sendVia makes one attempt of a command, unless it is too late.
func (c *conversation) sendVia(via Commander, args []any) attempt {
	left, ok := c.left()
	if !ok {
		return attempt{via: via, err: NotSent(NoAnswer(c.Timeout))}
	}
	if c.Op == Acquire && c.ctx.Err() != nil { // a Commander might send it anyway, and set the key of a released lock
		return attempt{via: via, err: NotSent(c.ctx.Err())}
	}
	if c.RetainAs != "" {
		if args = c.retimed(args); args == nil {
			return attempt{via: via, err: errNotRetained}
		}
	}
	reply, resent, err := via.Do(c.ctx, left, args...)
	return attempt{via: via, reply: reply, resent: resent, err: err}
}

// retry returns the result of a command after its latest attempt.
// It repeats the command if the server has closed the connection or has become
// a replica. Repeating is safe, because no command changes a key that holds another client's value.
// In addition, if a repeated Acquire finds an existing key, Ask checks whether an earlier attempt
// set this key.
func (c *conversation) retry(args []any, latest attempt) (any, error) {
	stale := -1
	var broken error // the error of an earlier attempt, which may have had an effect
	for {
		err := latest.err
		if latest.resent {
			c.sent, c.resent, c.resentByClient = true, true, true
		}
		switch {
		case err == nil:
			c.sent = true
			return latest.reply, nil
		case errors.Is(err, ErrNoAnswer) && errors.Is(err, ErrNotSent):
			return nil, NotSent(NoAnswer(c.Timeout))
		case errors.Is(err, ErrNoAnswer):
			return nil, NoAnswer(c.Timeout) // the error names the timeout of the whole request
		case errors.Is(err, ErrNotSent) && broken != nil:
			return nil, message.Errorf("%w; the retry failed: %v", broken, err) // an earlier attempt was sent
		case !errors.Is(err, ErrClosed) || c.ctx.Err() != nil:
			return nil, err
		case stale < 0 && refusedWith(err, "") && c.redis.paused(): // a longer pause would keep the client on the replica
			return nil, err
		}
		if stale < 0 {
			stale = c.redis.retries(latest.via)
		}
		if stale == 0 {
			c.redis.pause()
			return nil, err
		}
		stale--
		if !refusedWith(err, "") { // a refused command has had no effect
			broken, c.sent, c.resent = err, true, true
		}
		latest = c.sendVia(latest.via, args)
	}
}

// retries returns how often a command is repeated if its connection was closed or led to a replica. The same might be
// true of every idle connection, so there is one retry for each of them, and one more on a new connection. A server that
// has just failed on new connections as well, such as a full server, receives no retries.
func (r *Redis) retries(commander Commander) int {
	if r.paused() {
		return 0
	}
	return commander.Idle() + 1
}

func (r *Redis) paused() bool { return r.own != nil && r.own.Paused() }

// pause records that a command has used up its retries.
func (r *Redis) pause() {
	if r.own != nil {
		r.own.Pause()
	}
}

// left returns the remaining time until the timeout, or 0 if there is no timeout. It returns false
// if the timeout has passed. The timeout applies to all commands of a request together.
func (c *conversation) left() (time.Duration, bool) {
	if c.Timeout == 0 {
		return 0, true
	}
	left := c.Timeout - time.Since(c.start)
	return left, left > 0
}

// refusedWith reports whether err is an error reply of the server that begins with code.
func refusedWith(err error, code string) bool {
	if err == nil {
		return false // avoids allocating the variable below
	}
	var refusal *ServerError
	return errors.As(err, &refusal) && strings.HasPrefix(refusal.cause(), code)
}
