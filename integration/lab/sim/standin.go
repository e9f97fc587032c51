package sim

import (
	"encoding/base64"
	"encoding/binary"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
)

// This file supplies the values of stand-ins, and tells their requests from those of locks.

// A standIn is the key that a holder sets after a new master has lost its lock.
type standIn struct {
	mutex *mutex
	lost  string        // the value of the lock
	since time.Duration // when the holder has decided to set the key

	value string // as in its requests; "" before the first one; guarded by the world's mu
}

// standIns contains the stand-ins of a client. The zero value is ready for use.
type standIns struct {
	mu     sync.Mutex          // guards the fields below; no other mutex is locked inside it
	denied string              // the value whose key the heartbeat has last found missing
	byMark map[string]*standIn // see markOf
	byLost map[string]*standIn // the latest one of each lock
}

// makesStandIn reports whether the library calls [mutex.Bytes] for a stand-in. Nothing else tells that call from the one that
// begins a try, because a Mutex can ask for its next lock while it still defends the last one.
func makesStandIn() bool {
	var callers [4]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(3, callers[:])])
	for more := true; more; {
		var frame runtime.Frame
		if frame, more = frames.Next(); strings.HasSuffix(frame.Function, ".newStandIn") {
			return true
		}
	}
	return false
}

// markLength is the number of characters of a value's random part that the library leaves unchanged in any case.
const markLength = 8

// markOf returns these characters.
func markOf(value string) string {
	random := owner.Random(value)
	return random[:min(len(random), markLength)]
}

// deny records that the heartbeat has found the key with the given value missing.
func (all *standIns) deny(value string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.denied = value
}

// add records a stand-in for the lock of m that has just been denied. It returns the random part of its value.
func (all *standIns) add(m *mutex) string {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byMark == nil {
		all.byMark, all.byLost = make(map[string]*standIn), make(map[string]*standIn)
	}
	s := &standIn{mutex: m, lost: all.denied, since: m.client.world.now()}
	name := withReproducibleValue(protocol.Request{Value: s.lost}).Value
	hash := binary.BigEndian.AppendUint64(nil, mixString(m.client.world.s.seed, name))
	mark := "S" + base64.URLEncoding.EncodeToString(hash)[:markLength-1]
	mark = strings.NewReplacer("-", "A", "_", "B").Replace(mark)
	all.byMark[mark], all.byLost[s.lost] = s, s
	return mark + "++++standin+++A="
}

// withValue returns the stand-in that has the given new value, or nil.
func (all *standIns) withValue(value string) *standIn {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byMark[markOf(value)]
}

// forLock returns the stand-in for the lock with the given value, or nil.
func (all *standIns) forLock(value string) *standIn {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byLost[value]
}

// of returns the stand-in that req concerns, or nil. It also finds a stand-in that is set with the value of its lock.
func (all *standIns) of(req protocol.Request) *standIn {
	if s := all.withValue(req.Value); s != nil || !keepsKey(req) {
		return s
	}
	return all.forLock(req.Value)
}

// keepsKey reports whether a holder sets a key with req, or lengthens it.
func keepsKey(req protocol.Request) bool { return req.Lengthen || isHoldersAcquire(req) }

// isHoldersAcquire reports whether a client that has held the lock sets a key with req. No waiting client is that old.
func isHoldersAcquire(req protocol.Request) bool {
	return req.Op == protocol.Acquire && req.Waited > 24*time.Hour
}
