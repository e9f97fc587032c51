package protocol

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Ask always returns, whatever the server replies and even if connections break. Its answer must be
// consistent with the server's replies.
func FuzzRedis(f *testing.F) {
	plain, timed := Request{Op: Acquire}, Request{Op: Acquire, Timeout: time.Second}
	explain, reused := Request{Op: Acquire, Explain: true}, Request{Op: Acquire, Reused: true}
	extend, release, check := Request{Op: Extend}, Request{Op: Release}, Request{Op: Check}
	wait, waitAgain := Request{Op: Acquire, Wait: true, Listens: true}, Request{Op: Acquire, Wait: true, Again: true, ReportNext: true}
	hand, leave := Request{Op: Release, HandOver: true}, Request{Op: Release, Again: true}
	fenced, guarded := Request{Op: Acquire, Fenced: true}, Request{Op: Acquire, Guard: time.Hour, Reused: true}
	all := Request{Op: Acquire, Fenced: true, Fence: 7, Guard: time.Hour, Wait: true, ReportNext: true}
	raise, with := Request{Op: Extend, Fence: 7}, Request{Op: Acquire, Fence: 7}
	retain := Request{Op: Release, HandOver: true, RetainAs: "kept"}
	book, grant := Request{Op: Acquire, Wait: true, Listens: true, Booking: 7}, Request{Op: Release, HandOver: true, Booking: 7}
	mine, old := []byte{replyPair, 1, 0}, []byte{replyPair, 1, 0x80}
	forEver := binary.BigEndian.AppendUint64([]byte{replyAny, 1}, math.MaxInt64)
	for _, seed := range [][]byte{
		encodeScript(0, plain, []byte{replyOK}),
		encodeScript(0, plain, []byte{replyNil}),
		encodeScript(2, plain, []byte{replyClosed}, []byte{replyNil}, mine),
		encodeScript(2, plain, []byte{replyClosed}, []byte{replyNil}, old),
		encodeScript(2, plain, []byte{replyClosed}, []byte{replyNil}, []byte{replyPair, 0, 0}),
		encodeScript(2, plain, []byte{replyClosed}, []byte{replyNil}, []byte{replyNotSent}),
		encodeScript(2, plain, []byte{replyClosed}, []byte{replyEnded, 0}),
		encodeScript(2, plain, []byte{replyEnded, 1}, check, mine),
		encodeScript(0, plain, []byte{replyNil | resent}, []byte{replyRefused, 0}, mine),
		encodeScript(0, reused, []byte{replyNil | resent}, mine),
		encodeScript(0, timed, []byte{replyClosed | slowly, 60}, []byte{replyOK | slowly, 100}),
		encodeScript(0, explain, []byte{replyOwned, 2, 0}),
		encodeScript(0, explain, []byte{replyOwned, 0xff, 0}),
		encodeScript(0, explain, []byte{replyRefused, 0}, []byte{replyOwned | resent, 2, 0}),
		encodeScript(0, extend, []byte{replyNumber, 1}),
		encodeScript(0, release, []byte{replyClosed}, []byte{replyClosed}, []byte{replyNumber, 0xff}),
		encodeScript(0, release, []byte{replyErrorText, 3, 'E', 'R', 'R'}),
		encodeScript(0, check, []byte{replyPair, 3, 0}, check, []byte{replyPair, 0xfe, 0}, check, []byte{replyNumber, 1}),
		encodeScript(0, explain, []byte{replyOwned, 3, 0}, explain, mine, explain, []byte{replyList, 3, replyNumber, 1, replyNumber, 1, replyNumber, 1}),
		encodeScript(0, check, mine, check, forEver, check, []byte{replyOdd, 3}),
		encodeScript(0, check, []byte{replyNotSentInTime}, check, []byte{replyNoAnswer | wrapped}, check, []byte{replyNotSentAfterEnd}),
		encodeScript(9, check),
		encodeScript(0, wait, []byte{replyFencedWaiting, 1, 0, 0xff, 0, 0, 42}),
		encodeScript(0, wait, []byte{replyWaiting, 1, 0, 0, 0, 0}, waitAgain, []byte{replyWaiting, 1, 0, 0, 0, 4, 'i', 'n', ' ', 'w'}),
		encodeScript(0, wait, []byte{replyWaiting, 0, 0, 0xff, 1, 'w', 0}, waitAgain, []byte{replyWaiting, 0, 0x80, 3, 1, 'w', 0}),
		encodeScript(0, wait, []byte{replyWaiting, 0xff, 0, 0, 0, 0}, wait, []byte{replyWaiting, 0, 0, 0xfe, 0, 0}, wait, []byte{replyList, 5}, wait, mine),
		encodeScript(2, wait, []byte{replyClosed}, []byte{replyWaiting, 1, 0, 0, 0, 0}, wait, []byte{replyRefused, 0}, []byte{replyWaiting, 0, 0, 1, 0, 0}),
		encodeScript(0, wait, []byte{replyRefused, 3}, []byte{replyOwned, 0, 0}, wait, []byte{replyOwned, 1, 0}, hand, []byte{replyNumber, 1}),
		encodeScript(0, wait, []byte{replyRefused, 3}, []byte{replyRefused, 3}, wait, []byte{replyRefused, 2}, []byte{replyRefused, 6}, wait, []byte{replyRefused, 6}),
		encodeScript(0, hand, []byte{replyNumber, 1}, leave, []byte{replyNumber, 0}, hand, []byte{replyNumber, 0xff}, leave, []byte{replyOK}),
		encodeScript(2, hand, []byte{replyClosed}, []byte{replyRefused, 0}, []byte{replyNumber, 0}, hand, []byte{replyRefused, 1}, []byte{replyNumber, 0}),
		encodeScript(0, fenced, []byte{replyFenced, 1, 0, 42}, fenced, []byte{replyFenced, 1, 0, 0}, fenced, []byte{replyFenced, 0, 9, 0}, fenced, mine, fenced, []byte{replyOK}),
		encodeScript(2, fenced, []byte{replyClosed}, []byte{replyFenced, 2, 0, 42}, fenced, []byte{replyClosed}, []byte{replyFenced, 2, 0x80, 42}, fenced, []byte{replyFenced, 1, 0, 0xff}),
		encodeScript(0, guarded, []byte{replyFenced, 1, 0, 0}, guarded, []byte{replyRefused, 9}, guarded, []byte{replyFenced, 1, 0, 1}, guarded, []byte{replyRefused, 3}),
		encodeScript(2, guarded, []byte{replyClosed}, []byte{replyFenced, 2, 0, 0}, guarded, []byte{replyFenced | resent, 2, 0x80, 0}),
		encodeScript(0, all, []byte{replyFencedWaiting, 1, 0, 0xff, 0, 0, 42}, all, []byte{replyRefused, 3}, []byte{replyFenced, 1, 0, 42}, all, []byte{replyFenced, 0, 9, 0}),
		encodeScript(0, all, []byte{replyFencedWaiting, 0, 0, 3, 1, 'w', 0, 0}, all, []byte{replyWaiting, 1, 0, 0xff, 0, 0}, all, []byte{replyFencedWaiting, 1, 0, 0xff, 0, 0, 0}),
		encodeScript(0, all, []byte{replyRefused, 3}, []byte{replyRefused, 0}, []byte{replyOwned, 1, 0}),
		encodeScript(0, raise, []byte{replyNumber, 1}, raise, []byte{replyNumber, 0}, raise, []byte{replyOK}, raise, []byte{replyRefused, 0}, []byte{replyNumber, 0xff}),
		encodeScript(0, with, []byte{replyFenced, 1, 0, 0}, with, []byte{replyFenced, 1, 0, 42}),
		encodeScript(0, retain, []byte{replyNumber, 1}, retain, []byte{replyNumber, 0}, retain, []byte{replyPair, 1, 0}, retain, []byte{replyRefused, 3}, []byte{replyRefused, 0}, []byte{replyNumber, 1}),
		encodeScript(2, retain, []byte{replyClosed | slowly, 100}, []byte{replyNumber | slowly, 100, 1}, retain, []byte{replyClosed | slowly, 200}, []byte{replyRefused, 3}, []byte{replyNumber, 0}),
		encodeScript(0, book, []byte{replyWaiting, 0, 0, 1, 1, 'w', 0}, grant, []byte{replyRefused, 3}, []byte{replyNumber, 1}),
		encodeScript(2, book, []byte{replyClosed}, []byte{replyRefused, 3}, []byte{replyRefused, 4}, []byte{replyNotSent}),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, script []byte) {
		synctest.Test(t, func(t *testing.T) {
			s := &fuzzServer{t: t, script: script}
			s.idle = s.number() % 10
			node := NewRedis(s)
			for more := true; more; more = len(s.script) > 0 {
				s.ask(node)
			}
		})
	})
}

// In the script of a fuzzServer, the lower bits of a byte select a reply or an error. The comment
// of each constant describes the bytes that follow.
const (
	replyNil byte = iota
	replyOK
	replyNumber    // the number: one byte
	replyText      // the length, then the text
	replyPair      // one byte for a number, and one for the difference between the key's time to live and the expiry
	replyAny       // one byte for a number, and eight bytes for a time to live
	replyList      // the length, then the elements
	replyOdd       // the index of an unusual reply
	replyRefused   // the index of a common error reply
	replyErrorText // the length, then the text of an error reply
	replyNotSent
	replyNotSentInTime
	replyNotSentAfterEnd
	replyNoAnswer
	replyClosed
	replyEnded // the index of a reply or an error; the caller's context is cancelled
	replyError
	replyWaiting       // the bytes of a replyPair, one byte for the place, and two texts: the owner and the next client
	replyFenced        // the bytes of a replyOwned, and one byte for a fencing token
	replyFencedWaiting // the bytes of a replyWaiting, and one byte for a fencing token
	replyOwned         // the bytes of a replyPair; the number 2 means that the key holds the client's own value
	replyKinds
)

// The upper bits of the same byte modify the reply.
const (
	slowly  byte = 1 << (5 + iota) // the server delays the reply; the next byte is the delay in hundredths of a second
	resent                         // the client library has sent the command more than once
	wrapped                        // another error wraps the selected error
)

// encodeScript returns the script of a fuzzServer with the given number of idle connections. Each
// step is a request, or the bytes of a reply.
func encodeScript(idle byte, steps ...any) []byte {
	script := []byte{idle}
	for _, step := range steps {
		switch step := step.(type) {
		case []byte:
			script = append(script, step...)
		case Request:
			head := byte(step.Op)
			for bit, set := range []bool{step.Explain, step.Reused, step.Timeout > 0} {
				if set {
					head |= 8 << bit
				}
			}
			tail := byte(1)
			for bit, set := range []bool{step.Wait, step.Again, step.Listens, step.HandOver, step.ReportNext} {
				if set {
					tail |= 8 << bit
				}
			}
			extras := byte(0)
			for bit, set := range []bool{step.Fenced, step.Fence > 0, step.Guard > 0, step.RetainAs != "", step.Booking != 0} {
				if set {
					extras |= 1 << bit
				}
			}
			if extras != 0 {
				script = append(script, head, tail&^7|moreFlags, extras)
				continue
			}
			script = append(script, head, tail)
		}
	}
	return script
}

// moreFlags marks an encoded request that has a third byte. The marker is stored in the three
// lowest bits of the second byte, and also selects an expiry of 1500ms. The third byte contains
// flags for the fencing token, the restart guard, RetainAs and Booking.
const moreFlags = 7

// A fuzzServer is a server that returns the replies in its script. After the end of the script, it
// closes each connection.
type fuzzServer struct {
	t      *testing.T
	script []byte
	idle   int
	expiry time.Duration
	end    context.CancelFunc
	sent   []exchange
}

// exchange is a command with its reply.
type exchange struct {
	args   []any
	reply  any
	resent bool
	err    error
}

// ask sends the next request of the script and checks the answer.
func (s *fuzzServer) ask(node *Redis) {
	head, tail := s.byte(), s.byte()
	expiries := []time.Duration{0, 1500 * time.Millisecond, time.Millisecond, 1999 * time.Microsecond, time.Hour, math.MaxInt64, 0, 1500 * time.Millisecond}
	req := Request{
		Op: Op(head & 7), Name: "k", Value: "v", Explain: head&8 != 0, Reused: head&16 != 0, Expiry: expiries[tail&7],
		Wait: tail&8 != 0, Again: tail&16 != 0, Inbox: "in", Listens: tail&32 != 0, HandOver: tail&64 != 0, ReportNext: tail&128 != 0,
	}
	if tail&7 == moreFlags {
		extras := s.byte()
		req.Fenced, req.Fence, req.Guard = extras&1 == 1, uint64(extras>>1&1)*7, time.Duration(extras>>2&1)*time.Hour
		if extras&16 != 0 {
			req.Booking, req.BookedFor = 7, time.Second
		}
		if extras&8 != 0 {
			req.RetainAs, req.RetainUntil = "kept", time.Now().Add(req.Expiry)
		}
	}
	if head&32 != 0 {
		req.Timeout = time.Second
	}
	if head&64 != 0 {
		req.Value = ""
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if head&128 != 0 {
		cancel()
	}
	s.expiry, s.end, s.sent = req.Expiry, cancel, nil
	start := time.Now()
	a, err := node.Ask(ctx, req)
	elapsed := time.Since(start)

	fault := ""
	switch {
	case req.Timeout > 0 && elapsed > req.Timeout:
		fault = fmt.Sprintf("the timeout has passed after %v", elapsed)
	case err == nil && !justified(req, a.State, s.sent, elapsed):
		fault = "the replies do not justify the state"
	case a.Guarded != (err == nil && a.State == Yes && req.Op == Acquire && req.Guard > 0), (a.Fence > 0) != (err == nil && a.State == Yes && (req.Op == Acquire && req.Fenced || command(s.sent[len(s.sent)-1]) == "raise+extend")):
		fault = "Fence or Guarded does not match the request"
	case err == nil && req.NeedsFenceOrGuard() && !hasFenceAndGuard(req, a, s.sent):
		fault = "the command or its reply does not match the request"
	case err == nil && !req.NeedsFenceOrGuard() && (req.Op != Extend || req.Fence == 0) && usesFenceOrGuard(s.sent):
		fault = "the request needed no fencing token and no restart guard"
	case err == nil && a.TTL != 0 && a.TTL != lastTTL(s.sent):
		fault = "the replies contain another time to live"
	case a.Retained != (err == nil && a.State == Yes && command(s.sent[len(s.sent)-1]) == "retain"):
		fault = "Retained is wrong"
	case err == nil && (a.Place != 0 || a.Owner != "" || a.Next != "") && !matchesQueue(a, s.sent):
		fault = "the replies contain no such owner or queue"
	case err != nil && a != Answer{Resent: a.Resent}:
		fault = "the answer is not empty in spite of the error"
	case errors.Is(err, ErrNotSent) && reached(s.sent):
		fault = "the error matches ErrNotSent, but a command was sent"
	case repeated(s.sent) != a.Resent && (err == nil || !a.Resent): // if Ask fails, Resent may be true without a retry
		fault = "Resent is wrong"
	}
	if fault != "" {
		s.t.Errorf("%+v after %v: got %+v, %v: %s", req, elapsed, a, err, fault)
		for _, e := range s.sent {
			s.t.Logf("%.60q: %#v, %v, resent: %v", e.args, e.reply, e.err, e.resent)
		}
		s.t.FailNow()
	}
}

// Idle implements [Commander].
func (s *fuzzServer) Idle() int { return s.idle }

// Do implements [Commander].
func (s *fuzzServer) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	// Ask runs at most five scripts: one with the booking, two while RetainAs applies (with and without
	// helper keys), and two more after RetainUntil has passed. It sends each script first by its hash,
	// and then in full. It repeats each of these commands once for each idle connection, and once on a
	// new connection.
	if most := 10 * (1 + s.idle + 1); len(s.sent) == most {
		s.t.Fatalf("more than %d commands, with %d idle connections: %.60q", most, s.idle, args)
	}
	e := exchange{args: append([]any{}, args...)}
	if ctx.Err() != nil {
		e.err = NotSent(ctx.Err())
	} else {
		e.reply, e.resent, e.err = s.reply(timeout)
	}
	s.sent = append(s.sent, e)
	return e.reply, e.resent, e.err
}

// reply returns the next reply or error of the script, or an error if the timeout passes earlier.
func (s *fuzzServer) reply(timeout time.Duration) (reply any, again bool, err error) {
	if len(s.script) == 0 {
		return nil, false, errClosed
	}
	modifiers := s.byte()
	if modifiers&slowly != 0 {
		wait := time.Duration(s.byte()) * 10 * time.Millisecond
		if timeout > 0 && wait >= timeout {
			time.Sleep(timeout)
			return nil, modifiers&resent != 0, NoAnswer(timeout)
		}
		time.Sleep(wait)
	}
	reply = s.replyOf(modifiers, 0)
	err, failed := reply.(error)
	if !failed {
		return reply, modifiers&resent != 0, nil
	}
	if modifiers&wrapped != 0 {
		err = fmt.Errorf("driver: %w", err)
	}
	return nil, modifiers&resent != 0 && !errors.Is(err, ErrNotSent), err
}

// replyOf returns a reply or an error of the given kind.
func (s *fuzzServer) replyOf(kind byte, depth int) any {
	switch kind & 31 % replyKinds {
	case replyOK:
		return "OK"
	case replyNumber:
		return int64(int8(s.byte()))
	case replyText:
		return string(s.bytes(s.number()))
	case replyPair:
		n, about := int64(int8(s.byte())), int64(int8(s.byte()))
		return integers(n, s.expiry.Milliseconds()+about)
	case replyOwned:
		reply := s.replyOf(replyPair, depth).([]any)
		if reply[0] == int64(2) {
			return append(integers(0), reply[1], "v")
		}
		return append(reply, "w")
	case replyAny:
		var ttl [8]byte
		n := int64(int8(s.byte()))
		copy(ttl[:], s.bytes(8))
		return integers(n, int64(binary.BigEndian.Uint64(ttl[:])))
	case replyList:
		list := []any{}
		for range s.number() % 4 {
			if depth < 4 {
				list = append(list, s.replyOf(s.byte(), depth+1))
			}
		}
		return list
	case replyOdd:
		odd := []any{true, 1.5, []byte("OK"), map[any]any{"OK": int64(1)}, []string{"OK"}, 1, func() {}}
		return odd[s.number()%len(odd)]
	case replyRefused:
		refusals := []string{
			"NOSCRIPT No matching script.", "ERR unknown command 'EVALSHA'", "ERR syntax error", "NOPERM this user has no permissions",
			"OOM command not allowed when used memory > 'maxmemory'.", "ERR", "WRONGTYPE Operation against a key", "READONLY You can't write against a read only replica.", "", "QUARANTINE 5",
		}
		return &ServerError{Message: refusals[s.number()%len(refusals)]}
	case replyErrorText:
		return &ServerError{Message: string(s.bytes(s.number()))}
	case replyNotSent:
		return NotSent(errAny)
	case replyNotSentInTime:
		return NotSent(NoAnswer(time.Second))
	case replyNotSentAfterEnd:
		return NotSent(context.Canceled)
	case replyNoAnswer:
		return NoAnswer(time.Second)
	case replyClosed:
		return errClosed
	case replyEnded:
		s.end()
		return []any{nil, errClosed, context.Canceled}[s.number()%3]
	case replyError:
		return errAny
	case replyWaiting:
		n, about, place := int64(int8(s.byte())), int64(int8(s.byte())), int64(int8(s.byte()))
		owner, next := s.bytes(s.number()), s.bytes(s.number())
		return waiting(n, s.expiry.Milliseconds()+about, place, string(owner), string(next))
	case replyFenced, replyFencedWaiting:
		reply := s.replyOf(map[byte]byte{replyFenced: replyOwned, replyFencedWaiting: replyWaiting}[kind&31%replyKinds], depth).([]any)
		return append(reply, int64(int8(s.byte())))
	}
	return nil
}

// byte removes the next byte from the script and returns it. After the end of the script, it
// returns 0.
func (s *fuzzServer) byte() byte {
	if len(s.script) == 0 {
		return 0
	}
	b := s.script[0]
	s.script = s.script[1:]
	return b
}

func (s *fuzzServer) number() int { return int(s.byte()) }

func (s *fuzzServer) bytes(n int) []byte {
	n = min(n, len(s.script))
	taken := s.script[:n]
	s.script = s.script[n:]
	return taken
}

// justified reports whether the last reply is consistent with the state that Ask has returned for
// req. The last argument is the duration of the call.
func justified(req Request, state State, sent []exchange, elapsed time.Duration) bool {
	if len(sent) == 0 || sent[len(sent)-1].err != nil {
		return false
	}
	reply := sent[len(sent)-1].reply
	n, ttl := numbers(reply)
	states := map[int64]State{1: Yes, 0: Other, -1: Absent}
	// If a reply was lost, the key can hold the client's value because an earlier attempt has set
	// the key. The key's time to live is then at least the expiry minus the time since the request
	// began.
	lost := Other
	if young := ttl != -1 && max(ttl, 0) >= (req.Expiry-elapsed).Milliseconds()-1; young {
		lost = Yes
	}
	switch strings.TrimPrefix(strings.TrimPrefix(command(sent[len(sent)-1]), "vote+"), "raise+") {
	case "SET NX":
		return reply == "OK" && state == Yes || reply == nil && state == Other && !repeated(sent)
	case "wait", "claim":
		return n != -1 && states[n] == state
	case "extend", "release", "handover", "retain":
		n, ok := reply.(int64)
		return ok && states[n] == state
	case "acquire":
		if n == 0 && reply.([]any)[2] == req.Value && repeated(sent) {
			return state == lost && !(lost == Yes && req.Reused)
		}
		return n != -1 && states[n] == state
	case "check":
		switch {
		case req.Op == Acquire && n == 1:
			return repeated(sent) && state == lost && !(lost == Yes && req.Reused)
		case req.Op == Acquire:
			return repeated(sent) && state == Other
		case req.Op == Check:
			return states[n] == state
		}
		return state != Yes && states[n] == state
	}
	return false
}

// hasFenceAndGuard checks the last command and its reply. The command must contain the fencing
// token and the restart guard that req requires. The reply must contain the token a.Fence.
func hasFenceAndGuard(req Request, a Answer, sent []exchange) bool {
	last := sent[len(sent)-1]
	reply, _ := last.reply.([]any)
	switch command(last) {
	case "vote+acquire", "vote+wait":
		tokens := map[bool]int{true: 1}[req.Fenced]
		asked := fmt.Sprint(last.args[len(last.args)-4:]) == fmt.Sprint([]any{tokens, req.Fence, req.Guard.Milliseconds(), req.Look})
		return asked && (a.State != Yes || reply[len(reply)-1] == int64(a.Fence))
	}
	return false
}

// usesFenceOrGuard reports whether any of the commands uses fencing tokens or the restart guard.
func usesFenceOrGuard(sent []exchange) bool {
	return slices.ContainsFunc(sent, func(e exchange) bool { return strings.Contains(command(e), "+") })
}

// numbers returns the state and the time to live in milliseconds from a reply. The state is invalid
// if the reply lacks either number.
func numbers(reply any) (n, ttl int64) {
	if pair, _ := reply.([]any); len(pair) >= 2 && len(pair) <= 7 { // an owner, a place and a fencing token can follow
		n, ok := pair[0].(int64)
		ttl, ok2 := pair[1].(int64)
		if ok && ok2 {
			return n, ttl
		}
	}
	return math.MinInt64, 0
}

// matchesQueue reports whether the answer and the last reply contain the same owner and the same
// place in the wait queue.
func matchesQueue(a Answer, sent []exchange) bool {
	last := sent[len(sent)-1]
	reply, _ := last.reply.([]any)
	switch command(last) {
	case "acquire", "vote+acquire":
		return a.Place == 0 && a.Next == "" && reply[2] == a.Owner
	case "check": // this reply only shows whether the key holds the client's value
		mine, other := Answer{State: Yes, Owner: "v", Resent: true}, Answer{State: Other, TTL: a.TTL, Owner: "v", Resent: a.Resent}
		return (a == mine || a == other) && reply[0] == int64(1)
	case "vote+wait":
		reply = reply[:6]
	case "wait", "claim":
	default:
		return false
	}
	if len(reply) == 7 { // the last field is the time of arrival, for bookings
		reply = reply[:6]
	}
	place := int64(a.Place)
	if a.Unwritable {
		place += unwritable
	}
	return len(reply) == 6 && reply[2] == place && reply[3] == a.Owner && reply[4] == a.Next
}

// lastTTL returns the time to live in the last reply, or 0 if the reply contains none.
func lastTTL(sent []exchange) time.Duration {
	last := sent[len(sent)-1]
	waits := strings.HasSuffix(command(last), "wait") || command(last) == "claim"
	switch state, ttl := numbers(last.reply); {
	case waits && state == 0 && ttl == 0: // the key is about to expire, and an Answer.TTL of 0 would mean unknown
		return time.Millisecond
	case ttl == -1:
		return NoExpiry
	case ttl < 0:
		return 0
	case ttl > math.MaxInt64/1_000_000:
		return math.MaxInt64 / 1_000_000 * time.Millisecond
	default:
		return time.Duration(ttl) * time.Millisecond
	}
}

// command returns the name of the script that a command runs. If the command runs no script, the
// result is the command's first word. For SET, the result also contains the option NX.
func command(e exchange) string {
	for name, script := range Scripts() {
		if e.args[1] == script.Hash || e.args[1] == script.Text {
			return name
		}
	}
	if e.args[0] == "SET" {
		return fmt.Sprint("SET ", e.args[3])
	}
	return fmt.Sprint(e.args[0])
}

// repeated reports whether a command was sent, or may have been sent, more than once.
func repeated(sent []exchange) bool {
	for i, e := range sent {
		last := i == len(sent)-1
		if e.resent || errors.Is(e.err, ErrClosed) && !last {
			return true
		}
	}
	return false
}

// reached reports whether a command may have had an effect. A command that the server has refused
// has had no effect.
func reached(sent []exchange) bool {
	for _, e := range sent {
		if e.resent || !errors.Is(e.err, ErrNotSent) && !refusedWith(e.err, "") {
			return true
		}
	}
	return false
}
