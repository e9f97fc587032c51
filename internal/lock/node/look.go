package node

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/restart"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/reworded"
	"github.com/redlatch/redlatch/pool"
)

// This file makes a try look who the server is. Package restart judges what the try sees.

// noLook is the [protocol.Request.Look] of a request that does not look.
const noLook = ""

// sendLooking implements [Node.Send] for a try that looks.
func (n *Node) sendLooking(ctx context.Context, q *request.Spec, caller Caller) (protocol.Answer, error) {
	start := time.Now()
	look := n.Restarts.Look(q.Call, start)
	a, err := n.send(ctx, q, caller, look)
	switch {
	case look == noLook, err != nil && ctx.Err() != nil:
		return a, err
	case err != nil && mayRejectLook(err) && !n.Restarts.Works(): // Exclusion: a proxy replies with such errors while its server restarts
		return n.repeatWithoutLook(ctx, q, caller, start, err)
	}
	if err = n.judge(ctx, q, look, start, &a, err); err == nil && onlyLooked(&a) {
		return n.repeatOnNewServer(ctx, q, caller, start, a.Resent)
	}
	return a, err
}

// onlyLooked reports whether the server has told who it is, but has not run the acquire.
func onlyLooked(a *protocol.Answer) bool { return a.State == 0 && a.Server != "" }

// judge returns the error of the try q, which was sent with the given look at start, and has had the results a and err. It clears
// an answer that does not count.
//
// Exclusion: a server that may have lost locks has no vote, even if it has set the key.
func (n *Node) judge(ctx context.Context, q *request.Spec, look string, start time.Time, a *protocol.Answer, err error) error {
	seen := restart.Sighting{Server: a.Server, Origin: a.Origin, Full: a.NearlyFull, Look: look, Name: q.Name, Sent: start, At: time.Now(), Rehashes: n.Rehashes}
	seen.Renames = a.Origin != nil && n.Keys.FoundIn(ctx)
	if full := protocol.EvictionOf(err); full != nil && full.Server != "" { // without a server, the client would stop looking
		seen.Server, seen.Origin, seen.Full = full.Server, full.Origin, true
		n.Restarts.Judge(seen, q.Call) // the server has no vote in any case
	}
	if err != nil {
		return err
	}
	pause := n.Restarts.Judge(seen, q.Call)
	if pause == nil {
		return nil
	}
	pause.NoEffect = onlyLooked(a) && !a.Resent
	*a = protocol.Answer{Resent: a.Resent}
	return pause
}

// repeatOnNewServer sends the try q again, after it has met a server that is new to the client, but beyond suspicion.
func (n *Node) repeatOnNewServer(ctx context.Context, q *request.Spec, caller Caller, start time.Time, resent bool) (protocol.Answer, error) {
	if ctx.Err() != nil { // the call has waited for the first answer only to clean up
		return protocol.Answer{Resent: resent}, ctx.Err()
	}
	again := q.Repetition(start, resent)
	if resent && n.prober.answeredSince(start) { // a probe has overtaken the first sending, whose connection may be dead
		again = again.Detoured()
	}
	a, err := n.send(ctx, &again, caller, protocol.AnyServer)
	a.Resent = a.Resent || resent
	if resent && request.NoEffect(err) {
		return a, errors.New(err.Error()) // the first sending may still have had an effect
	}
	err = n.judge(ctx, q, protocol.AnyServer, start, &a, err)
	return a, err
}

// repeatWithoutLook sends the try q again, after its look has failed with the error refusal.
func (n *Node) repeatWithoutLook(ctx context.Context, q *request.Spec, caller Caller, start time.Time, refusal error) (protocol.Answer, error) {
	again := q.Repetition(start, false) // a mock could not tell whether the key is that of the first sending
	a, err := n.send(ctx, &again, caller, noLook)
	mayHaveRun := !request.Refused(refusal)
	a.Resent = a.Resent || mayHaveRun && a.State != protocol.Yes
	switch {
	case err == nil:
		_, definite := protocol.Remedy(refusal)
		n.Restarts.Refuse(definite, time.Now())
	case request.NoEffect(err) && !request.NoEffect(refusal):
		return a, refusal
	}
	return a, err
}

// mayRejectLook reports whether err can mean that a server, a proxy or a mock does not accept the script that looks.
func mayRejectLook(err error) bool {
	if errors.Is(err, pool.ErrNotSent) || errors.Is(err, pool.ErrClosed) || request.Unanswered(err) || reworded.LacksReply(err) {
		return false
	}
	if protocol.EvictionOf(err) != nil { // it has no remedy if the client library has sent the acquire twice
		return false
	}
	remedy, _ := protocol.Remedy(err)
	return protocol.Forbidden(err) || remedy == ""
}
