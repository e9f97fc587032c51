package survey

import (
	"time"

	"github.com/redlatch/redlatch/quorum"
)

// Blocks reports whether keys on the given nodes leave no quorum for another client.
func Blocks(rule quorum.Rule, nodes quorum.Set) bool {
	return rule.Judge(quorum.Votes{No: nodes}) == quorum.Lost
}

// Keys contains the time to live of each key of one holder, by node. The times are those of a protocol.Entry.
type Keys map[int]time.Duration

// Block reports whether the keys leave no quorum for another client, and for how much longer.
func (k Keys) Block(rule quorum.Rule) (left time.Duration, blocked bool) {
	for _, ttl := range k {
		if !Blocks(rule, k.lasting(ttl)) {
			continue
		}
		blocked = true
		if longer(ttl, left) {
			left = ttl
		}
	}
	return left, blocked
}

// lasting returns the nodes whose keys have at least the given time to live.
func (k Keys) lasting(least time.Duration) (nodes quorum.Set) {
	for i, ttl := range k {
		if !longer(least, ttl) {
			nodes = nodes.With(i)
		}
	}
	return nodes
}
