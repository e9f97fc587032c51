package move

import (
	"maps"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
	"github.com/redlatch/redlatch/quorum"
)

// skew is how much earlier a holder's keys may expire on the new servers. One request reaches the servers at different
// times, and the holder relies only on the earliest of them.
const skew = time.Second

// A holder is one client of a lock. Readers count one by one, because their common key leaves a server together with the
// last reader that this server knows.
type holder struct {
	value  string // the value of the key
	reader string // the ID of a reader, or ""
}

// unnamedReaders stands for the readers of a server that cannot name them.
var unnamedReaders = holder{value: protocol.ReadersMarker}

// A view contains the answers of one side about one lock.
type view struct {
	rule   quorum.Rule
	keys   map[holder]survey.Keys
	failed quorum.Set
}

// viewOf sorts the keys in the replies by holder.
func viewOf(rule quorum.Rule, replies []survey.Reply[protocol.Entry]) view {
	v := view{rule: rule, keys: make(map[holder]survey.Keys)}
	for i, r := range replies {
		if r.Err != nil {
			v.failed = v.failed.With(i)
			continue
		}
		for _, h := range holdersOf(r.Value) {
			if v.keys[h] == nil {
				v.keys[h] = make(survey.Keys)
			}
			v.keys[h][i] = r.Value.TTL
		}
	}
	return v
}

// holdersOf returns the holders of one key.
func holdersOf(e protocol.Entry) (holders []holder) {
	if e.Held && e.Readers == "" {
		return []holder{{value: e.Value}}
	}
	for _, id := range e.Readers.List() {
		holders = append(holders, holder{e.Value, id})
	}
	return holders
}

// holders returns each client that might hold the lock, with the time until its lock expires, or protocol.NoExpiry. It
// returns none if too few servers have answered.
func (v view) holders() map[holder]time.Duration {
	if survey.Blocks(v.rule, v.failed) {
		return nil
	}
	holders := make(map[holder]time.Duration)
	for h := range v.keys {
		if left, holds := v.possibleKeys(h).Block(v.rule); holds {
			holders[h] = left
		}
	}
	return holders
}

// possibleKeys returns the keys of h, and those that the answers cannot rule out.
func (v view) possibleKeys(h holder) survey.Keys {
	keys := maps.Clone(v.keys[h])
	if h.reader != "" {
		maps.Copy(keys, v.keys[unnamedReaders])
	}
	for _, i := range v.failed.Nodes() {
		keys[i] = protocol.NoExpiry // the other keys then determine the time
	}
	return keys
}

// protects reports whether the keys of h exclude other clients for the duration d. The keys of another holder do not
// count, because that holder can release them at any time.
func (v view) protects(h holder, d time.Duration) bool {
	left, blocked := v.keys[h].Block(v.rule)
	if !blocked || h == unnamedReaders {
		return false
	}
	return left == protocol.NoExpiry || left >= d-skew
}
