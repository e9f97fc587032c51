package protocol

import (
	"strconv"
	"time"
)

// helpers is a set of helper keys, which are the keys that a script uses in addition to the lock's
// own key.
type helpers uint8

const (
	withQueue   helpers = 1 << iota // the wait queue
	withCounter                     // the counter of fencing tokens
	withGuard                       // the state of the restart guard
	withReaders                     // the set of readers
)

// helpers returns all helper keys that the request can use. Some of them are optional: see
// [Request.required].
func (req *Request) helpers() helpers {
	var h helpers
	if req.AsReader {
		h |= withReaders
	}
	if req.Op == Acquire && (req.Wait || req.AsReader) || req.Op == Release && (req.HandOver || req.Again || req.RetainAs != "") || req.Permits != nil {
		h |= withQueue
	}
	if req.Leaves {
		h |= withQueue
	}
	if req.Op == Acquire && req.Fenced || (req.Op == Acquire || req.Op == Extend) && req.Fence > 0 {
		h |= withCounter
	}
	if req.Op == Acquire && req.Guard > 0 {
		h |= withGuard
	}
	return h
}

// required returns the helper keys that are not optional. If the server denies access to one of
// them, the request must fail.
func (req *Request) required() helpers {
	if req.Op != Acquire {
		return req.helpers() & withReaders
	}
	return req.helpers() &^ withQueue
}

// NeedsFenceOrGuard reports whether the request requires a fencing token or the restart guard. If
// the node lacks a required feature, the request must fail.
func (req *Request) NeedsFenceOrGuard() bool { return req.required()&^withReaders != 0 }

// command selects the script that serves the request, and builds the EVALSHA command for this
// script. The command includes only the helper keys in h. For booking, see [conversation.bookingWords].
func (req *Request) command(k *lockKeys, h helpers, booking string) (*Script, []any) {
	if req.Permits != nil && h&withQueue != 0 {
		return &permitScript, req.permitCommand()
	}
	if req.passes(h) {
		return &passScript, req.passCommand(k)
	}
	c := append(make([]any, 0, req.arguments(h)), "EVALSHA", nil, nil, k.lock)
	if h&withQueue != 0 {
		c = append(c, k.queue)
	}
	if req.books(h) {
		c = append(c, helperKey(k.name, bookingKind))
	}
	if h&withCounter != 0 {
		c = append(c, counterKey(k.name))
	}
	if h&withGuard != 0 {
		c = append(c, guardKey)
	}
	if h&withReaders != 0 {
		c = append(c, helperKey(k.name, readersKind))
	}
	c[2] = int64(len(c) - firstKey)
	c = append(c, req.Value)
	var s *Script
	if req.AsReader {
		s, c = req.readerCommand(c, h)
		return req.withScript(s, c)
	}
	switch {
	case req.Op == Acquire && req.Wait && h == 0:
		s = &claimScript
		c = req.appendWait(c, h, booking)
	case req.Op == Acquire && req.Wait:
		s = &waitScript
		c = req.appendWait(c, h, booking)
	case req.Op == Acquire:
		s = &acquireScript
		c = append(c, req.milliseconds())
	case req.Op == Extend:
		s = &extendScript
		c = append(c, req.milliseconds())
	case req.Op == Check && req.Lengthen:
		s = &checkScript
		c = append(c, req.milliseconds())
	case req.Leaves && h&withQueue != 0:
		s = &checkScript
		c = append(c, int64(0), req.Inbox) // 0 lengthens no key
	case req.Op == Check:
		s = &checkScript
	case req.RetainAs != "":
		s = &retainScript
		c = append(c, req.RetainAs, req.milliseconds())
		if req.Again && h&withQueue != 0 {
			c = append(c, req.Inbox)
		}
	case h&withQueue != 0:
		s = &handoverScript
		c = append(c, req.handoverFlags()+booking, req.Inbox, req.Next)
	default:
		s = &releaseScript
	}
	if h&(withCounter|withGuard) != 0 {
		s, c = req.around(s, c)
		if h&withCounter != 0 && req.CounterTTL != 0 {
			s, c = req.withCounterTTL(s, c, h)
		}
	}
	if req.Op == Acquire {
		s, c = req.addLook(s, c)
	}
	return req.withScript(s, c)
}

// withScript completes the command c with the hash of s, or of the variant of s that serves Request.Identifies.
func (req *Request) withScript(s *Script, c []any) (*Script, []any) {
	if req.Identifies {
		s = beatVariants[s]
	}
	if req.Identifies && req.CheckMemory {
		c = append(c, MemoryUnknown)
	}
	c[1] = s.hash
	return s, c
}

// arguments estimates the length of the request's command, so that its slice need not grow.
func (req *Request) arguments(h helpers) int {
	const ofWait, ofHandover = 13, 9
	if req.Wait || h&^withQueue != 0 {
		return ofWait
	}
	return ofHandover
}

// Exclusion: the key must last for at least the expiry from which the validity is computed.
func (req *Request) milliseconds() int64 { return int64(req.Expiry / time.Millisecond) }

// appendWait appends the arguments of wait.lua that follow the value.
func (req *Request) appendWait(c []any, h helpers, booking string) []any {
	return append(c, req.milliseconds(), req.Inbox, req.Waited.Microseconds(), QueueTTL.Milliseconds(), req.waitFlags(h)+booking)
}

func (req *Request) waitFlags(h helpers) string {
	flags := ""
	if h&withQueue != 0 && req.Wait {
		flags = "queue "
	}
	if req.Listens {
		flags += "listens "
	}
	if req.Listens && req.TestInbox {
		flags += "test "
	}
	if req.OwnKey {
		flags += "own "
	}
	if req.Again {
		flags += "again "
	}
	if within := req.PollsWithin.Milliseconds(); within > 0 && !req.Listens {
		flags += "within " + strconv.FormatInt(within, 10) + " "
	}
	if req.Defers {
		flags += "defer "
	}
	if req.ReportNext {
		flags += "next"
	}
	return flags
}

func (req *Request) handoverFlags() string {
	if !req.HandOver {
		return "leave"
	}
	flags := "hand"
	if req.Again {
		flags = "hand leave"
	}
	if req.RollCall {
		flags += " call"
	}
	return flags
}

// QueueScript returns the script and the arguments for a request that uses the wait queue. The
// first two arguments are the script's keys. Call [Request.PrepareRetain] before QueueScript.
//
// QueueScript returns false if the request does not use the wait queue, or if the lock cannot have
// a wait queue: see [HasHelperKeys]. It also returns false if the request requires a fencing token
// or the restart guard. It ignores AsReader, Booking and Pass.
func (req Request) QueueScript() (s Script, keysAndArgs []any, ok bool) {
	req.AsReader = false
	req.Booking = 0
	req.Pass = nil
	k := keysOf(req.Name)
	if k.queue == nil || req.helpers() != withQueue || req.Permits != nil {
		return Script{}, nil, false
	}
	script, command := req.command(k, withQueue, noBooking)
	return *script, command[firstKey:], true
}

// QueueAnswer converts the reply of a script from [Request.QueueScript] into an Answer.
func (req Request) QueueAnswer(reply any) (Answer, error) {
	switch req.Op {
	case Acquire:
		return req.looked(reply, req.waitAnswer)
	case Check:
		return req.stateAndTTL(reply, nil)
	}
	return req.stateAnswer(reply)
}

// unwritable is the place that wait.lua and claim.lua report for Answer.Unwritable.
const unwritable = -2

// waitAnswer converts the reply of wait.lua or claim.lua into an Answer.
func (req *Request) waitAnswer(reply any) (Answer, error) {
	elements, _ := reply.([]any)
	if len(elements) != 6 {
		return Answer{}, unexpected(req.Op, reply)
	}
	r := tuple{elements: elements}
	state, known := stateOf(r.number(0))
	ttl := r.number(1)
	place := r.number(2)
	owner := r.text(3)
	next := r.text(4)
	subscribed := r.number(5)
	if r.mistyped || !known || state == Absent || place < unwritable {
		return Answer{}, unexpected(req.Op, reply)
	}
	if ttl == 0 && state == Other { // the key is about to expire; report 1ms, because a TTL of 0 means unknown
		ttl = 1
	}
	a := Answer{State: state, TTL: ttlOf(ttl), Place: int(place), Owner: owner, Next: next}
	a.NotSubscribed, a.Booked = subscribed == 0, subscribed == 2
	if place == unwritable {
		a.Place, a.Unwritable = 0, true
	}
	return a, nil
}
