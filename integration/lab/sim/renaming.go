package sim

import (
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
)

// This file follows a key through the releases that give it another value.
//
//	old value     new value             sender
//	a holder's    a retained one        the holder, after its work; later, any client that sets the retained key again
//	retained      that of a new try     the call of a new tick
//	a holder's    an abandoned one      a standby that gives up

// A retainedKey is a key that a holder has asked the nodes to retain.
type retainedKey struct {
	holder   *client
	held     string        // the value of that holder
	ends     time.Duration // according to the holder
	replaced time.Duration // when a new tick has first asked a node to replace the key, or never
}

// renamingSent records and checks req if it is one of these releases.
func (j *judge) renamingSent(l *link, req protocol.Request, now time.Duration) {
	switch {
	case isRetained(req.RetainAs):
		ends := req.RetainUntil.Sub(j.world.start)
		j.recordRetention(l.client, req.Value, req.RetainAs, ends)
		j.checkEndsWithRetention(l, req.RetainAs, ends)
	case owner.IsAbandoned(req.RetainAs):
		j.compositeValues[req.RetainAs] = j.compositeValues[req.Value]
	case req.RetainAs != "" && isRetained(req.Value):
		key := j.retainedKeys[req.Value]
		key.replaced = min(key.replaced, now)
		k := j.jobCall(req.RetainAs)
		j.compositeValues[req.RetainAs] = k
		j.checkReplacement(k, req.Value)
	}
}

// recordRetention records a request with which c sets a retained key, unless the key is known.
func (j *judge) recordRetention(c *client, held, retained string, ends time.Duration) {
	if j.retainedKeys[retained] == nil {
		j.retainedKeys[retained] = &retainedKey{holder: c, held: held, ends: ends, replaced: never}
		j.retainedAs[held] = retained
	}
}

// heldValue returns the value that a retained value has replaced. It returns any other value unchanged.
func (j *judge) heldValue(value string) string {
	if key := j.retainedKeys[value]; key != nil {
		return key.held
	}
	return value
}

// jobCall returns the call of Once that has made a value, or nil.
func (j *judge) jobCall(value string) *compositeCall {
	holder, _, _ := strings.Cut(value, "/")
	return j.jobCalls[holder]
}
