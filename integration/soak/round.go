package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

const (
	// slots is the number of client processes that run at the same time.
	slots = 4

	// recoveryTimeout is how long a round waits for each sign of recovery after the faults have ended, for example for
	// every worker to acquire a lock. It is multiplied by the Pace.
	recoveryTimeout = 20 * time.Second

	// measuringTime is how long Run measures the latency of the nodes before it starts the clients.
	measuringTime = 500 * time.Millisecond

	// checkTimeout is the time limit for checking whether the calls are linearizable.
	checkTimeout = 2 * time.Minute
)

// A Round contains the settings of one round.
type Round struct {
	Seed        uint64
	Nodes       []*servers.Server // the last node keeps its data when it is killed
	Length      time.Duration     // how long to inject faults; multiplied by the Pace
	Environment string            // an environment variable, as KEY=value, that makes this program call Client

	// Progress is called when the round begins. Its argument is a function that returns the current statistics of the
	// round.
	Progress func(func() Stats)
}

// Run runs a round. When it returns, all processes and proxies of the round have ended. The error describes each
// violation and the events that led to it, or the reason why the round could not be run.
func Run(t servers.TB, r Round) (Stats, error) {
	t.Helper()
	l := newLog()
	r.Progress(l.figures)
	links, closeLinks, err := newLinks(r.Nodes)
	defer closeLinks()
	if err != nil {
		return l.figures(), err
	}
	measured, cancel := context.WithTimeout(context.Background(), measuringTime)
	defer cancel()
	pace := min(slowestStart, paceFor(measure(measured, links)))
	l.pace(pace)
	c := &clients{environment: r.Environment, seed: r.Seed, links: links, pace: pace, log: l, killed: make(map[string]bool), mayRemain: make(map[string]bool)}
	defer c.killAll()
	for slot := range slots {
		if err := c.start(slot); err != nil {
			return l.figures(), err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), pace.of(r.Length))
	defer cancel()
	(&faultInjector{seed: r.Seed, nodes: r.Nodes, links: links, clients: c, pace: pace, log: l}).run(ctx)
	l.event("all faults have ended")
	pace = awaitRecovery(c, l, pace)
	c.stopAll()
	checkNodes(r.Nodes, c, l, pace)
	return l.conclude()
}

// newLinks starts a proxy between each client and each node. The function closeAll stops all proxies.
func newLinks(nodes []*servers.Server) (links [][]*link, closeAll func(), err error) {
	links = make([][]*link, slots)
	closeAll = func() {
		for _, ofClient := range links {
			eachOf(ofClient, (*link).refuse)
		}
	}
	for slot := range links {
		for _, s := range nodes {
			l, err := newLink(s.Addr())
			if err != nil {
				return links, closeAll, err
			}
			links[slot] = append(links[slot], l)
		}
	}
	return links, closeAll, nil
}

// awaitRecovery waits until every worker has acquired a lock after the faults have ended. If the wait times out and
// round trips have become too slow for the clients' timeouts, it slows the pace and waits again. It returns the final
// pace.
func awaitRecovery(c *clients, l *log, pace Pace) Pace {
	since := l.now()
	withoutLock := func() (names []string) {
		got := l.workersLockedSince(since)
		return slices.DeleteFunc(c.workerNames(), func(name string) bool { return got[name] })
	}
	for {
		ctx, cancel := context.WithCancel(context.Background())
		needed := make(chan Pace, 1)
		go func() { needed <- paceFor(measure(ctx, c.links)) }()
		allLocked := eventually(pace, func() bool { return len(withoutLock()) == 0 })
		cancel()
		switch slower := <-needed; {
		case allLocked:
			return pace
		case slower <= pace:
			l.addViolation("%v after all faults have ended, these clients have not acquired a lock: %v", l.now()-since, withoutLock())
			return pace
		default:
			pace = min(slower, 2*pace) // at most double the factor, because the slow round trip might be an outlier
			c.slowDown(pace)
		}
	}
}

// checkNodes checks that the clients left no lock keys or connections behind, and that a new client can acquire every
// lock.
func checkNodes(nodes []*servers.Server, c *clients, l *log, pace Pace) {
	ended := time.Now()
	keys := func(s *servers.Server) (int, error) { return keys(s, c.leavesQueue) }
	if !eventually(pace, func() bool { return sumOf(nodes, keys) == 0 }) {
		l.addViolation("%v after the last client has ended, the nodes still have keys: %s", time.Since(ended), describeKeys(nodes))
	}
	if err := checkWithNewClient(nodes, keys, pace); err != nil {
		l.addViolation("a new client: %v", err)
	}
	if !eventually(pace, func() bool { return sumOf(nodes, connections) == 0 }) {
		l.addViolation("all clients have disconnected, but the nodes still have %d connections", sumOf(nodes, connections))
	}
}

// checkWithNewClient acquires and releases each lock. The first attempt must succeed, because no other client is
// running. The nodes must then delete all keys of the locks. The expiry is so long that the keys cannot expire during
// this check.
func checkWithNewClient(nodes []*servers.Server, keys func(*servers.Server) (int, error), pace Pace) (err error) {
	var pools []pool.Pool
	for _, s := range nodes {
		p := &redis.Pool{MaxIdle: 1, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", s.Addr()) }}
		defer p.Close()
		pools = append(pools, redigo.NewPool(p))
	}
	expiry := pace.of(2 * recoveryTimeout)
	locker := redlatch.New(pools...).With(redlatch.WithExpiry(expiry), redlatch.WithNodeTimeout(expiry/timeoutShare))
	for _, name := range names {
		m := locker.NewMutex(name)
		if failed := m.TryLock(context.Background()); failed != nil {
			err = errors.Join(err, fmt.Errorf("trying to lock %q: %w", name, failed))
		} else if failed := m.Unlock(context.Background()); failed != nil {
			err = errors.Join(err, fmt.Errorf("unlocking %q: %w", name, failed))
		}
	}
	// Keep the pools open until the keys are gone. Unlock can return before its request has reached a slow node, and
	// closing the pools could abort that request.
	if !eventually(pace, func() bool { return sumOf(nodes, keys) == 0 }) {
		err = errors.Join(err, fmt.Errorf("after Unlock, the nodes still have keys: %s", describeKeys(nodes)))
	}
	return err
}

// sumOf runs the callback for each node, and returns the sum of the results, or -1 if a call fails.
func sumOf(nodes []*servers.Server, count func(*servers.Server) (int, error)) int {
	sum := 0
	for _, s := range nodes {
		n, err := count(s)
		if err != nil {
			return -1
		}
		sum += n
	}
	return sum
}

// The function keys counts the keys on a node that belong to locks. It skips a wait queue if all of its entries are
// allowed to remain, that is, if leavesQueue returns false for each of them.
func keys(s *servers.Server, leavesQueue func(value string) bool) (int, error) {
	names, err := redis.Strings(s.Do("KEYS", "*"))
	n := 0
	for _, name := range names {
		if strings.HasPrefix(name, "{redlatch}:") {
			continue // this key belongs to the server and not to a lock
		}
		members, err := redis.Strings(s.Do("ZRANGE", name, 0, -1))
		if err != nil || slices.ContainsFunc(members, func(member string) bool {
			_, value, _ := strings.Cut(member, " ")
			return leavesQueue(value)
		}) {
			n++ // the key is not a wait queue, or the queue contains a client that should have left it
		}
	}
	return n, err
}

// connections returns the number of connections to a node. It does not count its own connection.
func connections(s *servers.Server) (int, error) {
	text, err := redis.String(s.Do("INFO", "clients"))
	if err != nil {
		return 0, err
	}
	n := 0
	_, err = fmt.Sscanf(fieldOf(text, "connected_clients:"), "%d", &n)
	return n - 1, err
}

// The helper eventually polls the condition, and reports whether it became true before the timeout.
func eventually(pace Pace, is func() bool) bool {
	for start := time.Now(); !is(); {
		if time.Since(start) > pace.of(recoveryTimeout) {
			return false
		}
		time.Sleep(10 * time.Millisecond) // polls, because nothing signals when the condition becomes true
	}
	return true
}
