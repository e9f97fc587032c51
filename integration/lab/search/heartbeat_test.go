package search

import (
	"crypto/sha1"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file pays the price of the heartbeat: a process sends four more commands a second while it holds a long lock. The count of
// commands leaves out that many heartbeats, but no further one, and no other command.

// beat is the time between two heartbeats, and the age from which a lock is long.
const beat = 250 * time.Millisecond

// A scriptLog counts the heartbeats that a server receives. The zero value is ready for use.
type scriptLog struct {
	mu         sync.Mutex
	calls      map[string]int // by hash; guarded by mu
	heartbeats []string       // their hashes; guarded by mu
}

// record takes note of a command. Only a heartbeat reads the id of a master without that of its run.
func (l *scriptLog) record(command string, args []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.calls == nil {
		l.calls = map[string]int{}
	}
	switch command {
	case "EVALSHA":
		l.calls[args[0]]++
	case "EVAL":
		hash := fmt.Sprintf("%x", sha1.Sum([]byte(args[0])))
		l.calls[hash]++
		if strings.Contains(args[0], "master_replid:") && !strings.Contains(args[0], "run_id:") && !slices.Contains(l.heartbeats, hash) {
			l.heartbeats = append(l.heartbeats, hash)
		}
	}
}

func (l *scriptLog) beats() (sum int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, hash := range l.heartbeats {
		sum += l.calls[hash]
	}
	return sum
}

// pricedBeats returns how many of the heartbeats so far the price covers.
func (r *run) pricedBeats() int {
	sent, allowed := 0, 0
	for _, s := range r.fleet {
		sent += s.scripts.beats()
	}
	for _, tenures := range r.tenures() {
		allowed += beatsDuring(tenures)
	}
	return min(sent, allowed)
}

// A tenure is the time for which a request has kept its lock.
type tenure struct{ begin, end time.Time }

// tenures returns the tenures so far by process, in the order of their beginning.
func (r *run) tenures() map[string][]tenure {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := map[string][]tenure{}
	for _, v := range r.acquired {
		ends := []time.Time{time.Now(), v.until.Add(scale(r.expiry, max(r.driftFactor, .01)))} // the key outlasts the validity
		if !v.unlocked.IsZero() {
			ends = append(ends, v.unlocked)
		}
		process, _, _ := strings.Cut(v.worker, "w")
		all[process] = append(all[process], tenure{v.workBegan, slices.MinFunc(ends, time.Time.Compare)})
	}
	return all
}

// beatsDuring returns how many heartbeats fit into the tenures of one process.
func beatsDuring(tenures []tenure) (n int) {
	var next time.Time
	for _, t := range tenures {
		if first := t.begin.Add(beat); first.After(next) {
			next = first
		}
		for ; !next.After(t.end); next = next.Add(beat) {
			n++
		}
	}
	return n
}
