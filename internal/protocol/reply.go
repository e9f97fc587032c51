package protocol

import (
	"fmt"
	"math"
	"time"
)

// read converts the reply to cmd into an Answer. It sends nothing.
func (c *conversation) read(cmd prepared, reply any) (Answer, error) {
	used := cmd.helpers
	switch {
	case cmd.isSet():
		return setAnswer(reply)
	case cmd.script == &lookSetScript:
		return c.lookedAndSet(reply)
	case c.Op == Acquire:
		return c.looked(reply, func(inner any) (Answer, error) { return c.acquired(inner, used) })
	case c.Permits != nil && used&withQueue != 0:
		return permitAnswer(reply)
	case c.passes(used):
		return c.passAnswer(reply)
	case c.Identifies:
		return c.BeatAnswer(reply)
	case c.Op == Check:
		return c.stateAndTTL(reply, nil)
	}
	a, err := c.stateAnswer(reply)
	if a.State == Yes && used&withCounter != 0 {
		a.Fence = c.Fence
	}
	a.Queued = err == nil && c.queueRefused && c.Again
	return a, err
}

// setAnswer converts the reply of a plain SET into an Answer.
//
// Exclusion: here and in the other functions of this file, only a reply that confirms the key becomes a Yes.
func setAnswer(reply any) (Answer, error) {
	switch reply {
	case "OK":
		return Answer{State: Yes}, nil
	case nil:
		return Answer{State: Other}, nil
	}
	return Answer{}, unexpected(Acquire, reply)
}

// acquired converts the reply of a lock-acquiring script into an Answer. The last argument is the
// set of helper keys that the script used.
func (c *conversation) acquired(reply any, used helpers) (a Answer, err error) {
	if refusal := guardRefusal(reply); refusal != nil {
		return Answer{}, refusal
	}
	fence := int64(0)
	if used&(withCounter|withGuard) != 0 && !c.AsReader {
		if reply, fence, err = c.cutFence(reply); err != nil {
			return Answer{}, err
		}
	}
	if c.Wait || c.AsReader {
		a, err = c.waitAnswer(c.cutArrival(reply))
	} else {
		a, err = c.explained(reply)
	}
	switch {
	case err != nil || a.State != Yes:
		return a, err
	case (fence > 0) != c.Fenced:
		return Answer{}, fmt.Errorf("pool: %v: unexpected fencing token %d", c.Op, fence)
	}
	a.Fence, a.Guarded = uint64(fence), c.Guard > 0
	return a, nil
}

// explained converts the reply of acquire.lua into an Answer. If the script has found a key, the
// reply contains the value and the time to live of that key.
func (c *conversation) explained(reply any) (Answer, error) {
	list, _ := reply.([]any)
	if len(list) != 3 {
		return Answer{}, unexpected(c.Op, reply)
	}
	a, err := c.stateAndTTL(list[:2], nil)
	owner, ok := list[2].(string)
	switch {
	case err != nil, !ok, a.State == Absent: // the script never replies Absent
		return Answer{}, unexpected(c.Op, reply)
	case a.State == Other && owner == c.Value && c.mayFindOwnKey():
		return c.sentTwice(a.TTL)
	}
	a.Owner = owner
	if a.State == Other && list[1] == int64(0) { // the key is about to expire, but a TTL of 0 means unknown
		a.TTL = time.Millisecond
	}
	return a, nil
}

// stateAnswer converts a script's integer reply into an Answer.
func (req *Request) stateAnswer(reply any) (Answer, error) {
	if n, ok := reply.(int64); ok {
		if s, ok := stateOf(n); ok {
			return Answer{State: s, Retained: s == Yes && req.RetainAs != ""}, nil
		}
	}
	return Answer{}, unexpected(req.Op, reply)
}

// stateAndTTL builds an Answer from a script's reply, which consists of a state and a time to live.
func (req *Request) stateAndTTL(reply any, err error) (Answer, error) {
	if err != nil {
		return Answer{}, err
	}
	if pair, _ := reply.([]any); len(pair) == 2 {
		r := tuple{elements: pair}
		state, known := stateOf(r.number(0))
		ttl := ttlOf(r.number(1))
		if known && !r.mistyped {
			return Answer{State: state, TTL: ttl}, nil
		}
	}
	return Answer{}, unexpected(req.Op, reply)
}

func stateOf(n int64) (State, bool) {
	switch n {
	case 1:
		return Yes, true
	case 0:
		return Other, true
	case -1:
		return Absent, true
	}
	return 0, false
}

// maxMilliseconds is the longest Duration in milliseconds, which is 292 years. The time to live of
// a key can be longer.
const maxMilliseconds = int64(math.MaxInt64 / time.Millisecond)

func ttlOf(milliseconds int64) time.Duration {
	switch {
	case milliseconds == -1:
		return NoExpiry
	case milliseconds < 0:
		return 0 // unknown
	}
	return time.Duration(min(milliseconds, maxMilliseconds)) * time.Millisecond
}

// unexpected returns the error for a reply of another form. It omits the reply's content, which can be the value of a key.
func unexpected(op Op, reply any) error {
	return fmt.Errorf("pool: %v: unexpected reply of the type %T", op, reply)
}
