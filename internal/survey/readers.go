package survey

import (
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// Readers returns the IDs of the readers whose entries leave no quorum for a writer. The second result tells whether a
// node has reported any other reader.
func Readers(rule quorum.Rule, replies []Reply[protocol.Entry]) (ids []string, partial bool) {
	votes := make(map[string]quorum.Set)
	for i, r := range replies {
		for _, id := range r.Value.Readers.List() {
			votes[id] = votes[id].With(i)
		}
	}
	for id, nodes := range votes {
		if Blocks(rule, nodes) {
			ids = append(ids, id)
		}
	}
	return ids, len(ids) < len(votes)
}

// withReaders completes the state of a held lock whose value is the marker. Its TTL is the time for which the markers
// leave no quorum for a writer, because the last reader can have fewer nodes than a quorum.
func (l Lock) withReaders(rule quorum.Rule, replies []Reply[protocol.Entry]) Lock {
	ids, partial := Readers(rule, replies)
	if len(ids) == 0 && partial {
		return Lock{Verdict: Undecided, Waiting: l.Waiting}
	}
	l.Readers, l.Partial = len(ids), partial
	l.TTL, _ = keysByValue(replies)[protocol.ReadersMarker].Block(rule)
	return l
}
