package sim

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/waitqueue"
)

var (
	errRefused = errors.New("connection refused")
	errKilled  = errors.New("the client was killed")
)

// A world plays a scenario in the virtual time of a synctest bubble.
type world struct {
	s       *scenario
	start   time.Time
	clients []*client
	judge   *judge

	mu                sync.Mutex // guards the fields below
	events            []event    // a heap
	timer             *time.Timer
	next              time.Duration // when the timer fires; -1 if it is not set
	servers           []*server
	oldMasters        []*oldMaster // by node; nil if the node has none
	down              []bool
	hung              []int             // how many faults make each node hang at the moment
	heldRequests      [][]*message      // the requests that a hung node has received, by node
	inFlight          [][]*message      // the messages that may be under way, by node
	subscriptions     [][]*subscription // the subscriptions, by node
	heldSubscriptions [][]*subscription // the subscriptions that a hung node has received, by node
	lostMessages      []*message        // the messages whose request or reply was lost
	healed            bool              // all faults are over
	done              bool              // processEvents must return
	healedAt          time.Duration     // when all faults ended, or never
	leftOldAt         time.Duration     // the last time that a client stopped using the old configuration
	leftValue         string            // the value for the next call that takes a lock over, or ""
	delivered         int
	faults            [faultKinds]int  // how often each kind of fault took effect
	log               *[]history.Event // nil if no history is needed
}

func newWorld(s *scenario, log *[]history.Event) *world {
	n := len(s.nodes)
	w := &world{
		s: s, start: time.Now(), next: -1, log: log,
		healedAt: never, oldMasters: make([]*oldMaster, n),
		down: make([]bool, n), hung: make([]int, n), heldRequests: make([][]*message, n), inFlight: make([][]*message, n),
		subscriptions: make([][]*subscription, n), heldSubscriptions: make([][]*subscription, n),
	}
	w.judge = newJudge(w)
	for i, spec := range s.nodes {
		s := &server{
			spec:        spec,
			keyGone:     func(k key, at time.Duration) { w.judge.keyGone(i, k, at) },
			subscribers: func(channel string) int { return w.subscribers(w.subscriptions[i], channel) },
			publish: func(channel, payload string, t time.Duration) int {
				return w.publish(w.subscriptions[i], channel, payload, t)
			},
			tokenByClock: func(lock int, a clockToken) { w.judge.clockTokens[lock] = append(w.judge.clockTokens[lock], a) },
		}
		s.firstStart()
		w.servers = append(w.servers, s)
	}
	w.timer = time.NewTimer(time.Hour)
	w.timer.Stop()
	for i := range s.clients {
		w.clients = append(w.clients, newClient(w, i))
	}
	for i := range s.faults {
		f := &s.faults[i]
		w.push(event{at: f.at, key: uint64(f.part), kind: faultBegins, fault: f})
		if f.d > 0 {
			w.push(event{at: f.end(), key: uint64(f.part), kind: faultEnds, fault: f})
		}
	}
	return w
}

// now returns the true time, which is the virtual time since the world began. Simulated clocks may show another time.
func (w *world) now() time.Duration { return time.Since(w.start) }

func (w *world) countFault(k faultKind) { w.faults[k]++ }

// beginFault applies the immediate effects of a fault. Some kinds of faults have no immediate effect, but affect later
// messages or later steps of a client.
func (w *world) beginFault(f *fault, now time.Duration) {
	if w.healed {
		return
	}
	if w.log != nil {
		w.logEvent(now, "faults", "%s", f)
	}
	switch f.kind {
	case hang:
		w.hung[f.node]++
		w.countFault(hang)
	case restart, restartEmpty, restartOld, promote, replace:
		if !w.down[f.node] {
			w.down[f.node] = true
			w.countFault(f.kind)
			w.closeConnections(f.node, now)
		}
	case evict:
		s := w.servers[f.node]
		if k := s.find(f.lock, now); k.value != "" {
			data := s.data(now)
			data.keys[f.lock] = key{}
			if f.sparesMarker && k.shared() {
				data.keys[f.lock] = key{value: k.value, expires: k.expires, readers: &readerSet{entries: k.holders(), evicted: true}}
			}
			s.loseData(now, data, false)
			s.queues[f.lock] = nil
			w.countFault(evict)
		}
	case flushScripts:
		w.servers[f.node].incarnation.scripts = scriptSet{}
		w.countFault(flushScripts)
	case failOverAndBack:
		if !w.down[f.node] {
			w.countFault(f.kind)
			w.servers[f.node].promoteReplica(now, w.servers[f.node].snapshotAt(now-f.extent))
			w.closeConnections(f.node, now)
		}
	case plannedFailover, demotedMaster:
		w.failOver(f, now)
	case newReplID:
		w.servers[f.node].changeReplID(now)
		w.countFault(newReplID)
	case loseFences:
		w.servers[f.node].helpers.fences = [numLocks]counter{}
		w.countFault(loseFences)
	case closeSubscriptions:
		if w.closeSubscriptions(f.node, -1, now) {
			w.countFault(closeSubscriptions)
		}
	case loseSubscriptions:
		for _, sub := range w.subscriptions[f.node] {
			if sub.open {
				sub.open = false
				w.countFault(loseSubscriptions)
			}
		}
	case dropIdle:
		w.dropIdle(f)
	case serverClock:
		w.servers[f.node].offset += f.extent
		w.countFault(serverClock)
	case pause, suspend:
		w.clients[f.client].pause(now, f.end())
		w.countFault(f.kind)
	case wallClock:
		if w.s.clockChange(f.client) == f {
			w.countFault(wallClock)
		}
	case kill:
		if !w.clients[f.client].killed {
			w.clients[f.client].kill(now)
			w.countFault(kill)
		}
	}
}

// endFault applies the changes that the end of a fault causes. For example, a node that was down restarts.
func (w *world) endFault(f *fault, now time.Duration) {
	if w.healed {
		return
	}
	switch f.kind {
	case hang:
		w.resumeNode(f.node, now)
	case partition: // the clients notice only now that the connections of their subscriptions are broken
		for node := range w.servers {
			if f.affects(node) {
				w.closeSubscriptions(node, f.client, now)
			}
		}
	case restart, restartEmpty, restartOld, promote, replace:
		w.restartNode(f, now)
	case failOverAndBack:
		if s := w.servers[f.node]; !w.down[f.node] && s.previous.runID != "" {
			s.failBack(now, s.snapshotAt(now-f.extent), f.extent%2 == 0)
			w.closeConnections(f.node, now)
		}
	}
}

// closeConnections closes all connections to a node.
func (w *world) closeConnections(node int, now time.Duration) {
	w.failRequests(node, now)
	w.closeSubscriptions(node, -1, now)
}

// resumeNode ends a fault that made a node hang. If no other such fault is active, the node then serves the requests
// that it has received in the meantime.
func (w *world) resumeNode(node int, now time.Duration) {
	w.hung[node]--
	if w.hung[node] > 0 {
		return
	}
	requests := w.heldRequests[node]
	w.heldRequests[node] = nil
	// The requests arrived in no particular order. Sorting them by key makes replays reproducible.
	slices.SortFunc(requests, func(a, b *message) int { return cmp.Compare(a.key, b.key) })
	for _, m := range requests {
		w.receive(m, now)
	}
	subscriptions := w.heldSubscriptions[node]
	w.heldSubscriptions[node] = nil
	slices.SortFunc(subscriptions, func(a, b *subscription) int { return cmp.Compare(a.key, b.key) })
	for _, sub := range subscriptions {
		w.subscribe(sub, now)
	}
}

// restartNode starts a node again, or replaces it with another server.
func (w *world) restartNode(f *fault, now time.Duration) {
	if !w.down[f.node] {
		return
	}
	s := w.servers[f.node]
	w.down[f.node] = false
	switch f.kind {
	case promote:
		s.promoteReplica(now, s.snapshotAt(f.at-f.extent))
	case replace:
		s.replace(now, f.at-f.extent)
	default:
		hasData := f.kind != restartEmpty
		s.restart(now, hasData && uniform(w.s.seed, uint64(f.part)) < 0.5, hasData && s.spec.appendOnly)
	}
	switch f.kind {
	case restartEmpty, replace:
		s.loseData(now, snapshot{}, true)
		s.queues, s.permits = [numLocks]waitqueue.Queue{}, permitQueue{}
	case restartOld: // for the wait queues, see nodeSpec.replicatesQueues
		s.loseData(now, s.snapshotAt(f.at-f.extent), true)
	}
}

// heal ends all faults. Requests that still wait for a lost reply fail.
func (w *world) heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.now()
	for i := range w.s.faults {
		if f := &w.s.faults[i]; f.activeAt(now) {
			w.endFault(f, now)
		}
	}
	w.healed, w.healedAt = true, now
	for i := range w.servers {
		w.down[i], w.hung[i] = false, min(w.hung[i], 1)
		if w.hung[i] > 0 {
			w.resumeNode(i, now)
		}
	}
	for _, m := range w.lostMessages {
		if !m.done {
			w.sendReply(m, result{err: errLostReply}, now)
		}
	}
	w.lostMessages = nil
	w.resetTimer()
}

// logEvent adds an event to the history. Callers first check that w.log is not nil, because computing the arguments
// takes time.
func (w *world) logEvent(now time.Duration, column, format string, args ...any) {
	*w.log = append(*w.log, history.Event{At: now, Column: column, Text: legible(fmt.Sprintf(format, args...))})
}

// legible returns text without the random parts of names and values.
func legible(text string) string {
	text = defaultParts.ReplaceAllString(text, "#$1")
	text = tailParts.ReplaceAllString(text, "$1")
	text = bookingNumbers.ReplaceAllString(text, "book")
	text = readerOwners.ReplaceAllString(text, "$1")
	return randomParts.ReplaceAllString(channelNames.ReplaceAllString(text, "channel"), "")
}

var (
	channelNames   = regexp.MustCompile("redlatch-[A-Z2-7]{26}")
	bookingNumbers = regexp.MustCompile("book [0-9]+")
	randomParts    = regexp.MustCompile("/[0-9]{23}=")
)

// run plays the scenario. At the end, it checks that all keys were deleted, that all requests have ended, and that
// every client can still acquire the lock.
func (w *world) run() {
	var events sync.WaitGroup
	events.Go(w.processEvents)
	defer events.Wait()
	w.mu.Lock()
	w.resetTimer()
	w.mu.Unlock()
	var workers sync.WaitGroup
	for _, c := range w.clients {
		for i := range c.spec.workers {
			workers.Go(func() { c.work(i) })
		}
		if c.spec.closes.after > 0 && len(c.spec.workers) > 0 {
			workers.Go(c.closeLocker)
		}
	}
	workers.Wait()
	time.Sleep(2 * jitter(0)) // so that world.heal does not run at the same moment as another event
	w.heal()
	time.Sleep(w.cleanupTime())
	w.judge.checkQueuesEmpty()
	time.Sleep(2 * protocol.QueueTTL) // abandoned wait queues expire in this time, even on a node with a slow clock
	w.judge.checkCleanup()
	w.judge.checkGuardsWatched()
	for _, c := range w.clients {
		if !c.killed {
			c.checkRecovery()
		}
		c.stopWatching()
	}
	time.Sleep(w.cleanupTime())
	w.judge.checkCleanup()
	w.judge.checkCalls()
	w.stop()
}

// stop makes processEvents return.
func (w *world) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done = true
	w.timer.Reset(0)
}

// processEvents handles the events of the world when they are due, until the scenario has ended.
func (w *world) processEvents() {
	for range w.timer.C {
		w.mu.Lock()
		done := w.done
		w.mu.Unlock()
		if done {
			return
		}
		w.tick()
	}
}

// cleanupTime returns how long the clients might work in the background after all faults have ended. The result is a
// generous bound, more than four times the longest time to live of a key.
func (w *world) cleanupTime() time.Duration {
	var longest, retries time.Duration
	for i := range w.s.clients {
		longest = max(longest, w.s.clients[i].expiry)
		for _, worker := range w.s.clients[i].workers {
			for _, cy := range worker.cycles {
				longest = max(longest, cy.minHold)
			}
		}
		if w.s.hasShortTimeout(i) { // such a client gives up before a release is confirmed, and retries it for a minute
			retries = time.Minute
		}
	}
	for i := range w.s.faults {
		if f := &w.s.faults[i]; f.kind == slow || f.kind == slowServer || f.kind == pauseAtRandom || f.kind == serverClock {
			longest += 2 * max(f.extent, -f.extent)
		}
	}
	return 4*longest + 5*time.Second + retries
}
