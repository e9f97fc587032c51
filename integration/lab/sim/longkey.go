package sim

import (
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// This file checks ruleLongKey. The long keys of the scenarios are those of replicas with a longer expiry.

// A longKey tells whether a call of Once has found a key that must end it.
type longKey uint8

const (
	noLongKey longKey = iota
	mayHaveFoundLongKey
	foundLongKey
)

// isLongKey reports whether a key that a node has shown to c is not retained, and outlasts the expiry of c.
func (c *client) isLongKey(value string, ttl time.Duration) bool {
	return value != "" && !isRetained(value) && ttl > c.spec.expiry
}

// keyShown records the key that has made a node refuse req.
func (j *judge) keyShown(req protocol.Request, a protocol.Answer) {
	if k := j.jobCall(req.Value); k != nil && !isRetained(req.Value) && k.client.isLongKey(a.Owner, a.TTL) {
		k.longKey = foundLongKey
	}
}

// entryShown records the key that a standby of c has read. Nothing in a read tells which call has sent it.
func (j *judge) entryShown(c *client, entry protocol.Entry) {
	for _, k := range j.jobCalls {
		if k.client == c && k.returned == never && c.isLongKey(entry.Value, entry.TTL) {
			k.longKey = max(k.longKey, mayHaveFoundLongKey)
		}
	}
}

// checkNoLongKey checks that the call k, which has run the job, has not found a long key on its only node.
func (j *judge) checkNoLongKey(k *compositeCall) {
	if k.longKey == foundLongKey && len(j.world.servers) == 1 && j.world.s.isSteady() {
		j.report(ruleLongKey, "%v ran the job at %v, although it had found a key that outlasted its expiry", k, k.began)
	}
}
