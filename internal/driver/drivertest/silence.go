package drivertest

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
)

// Dial returns a node with a new client for the server at addr. The client is closed when the test ends.
type Dial = func(t testing.TB, addr string) pool.Pool

// RunSilence tests each kind of client with slow handshakes, dead connections, a stall, a full server and overtaken acquires.
// The clients should have no timeouts of their own, so that calls never succeed unless a Locker helps. A client must keep its
// idle connections. If it ignores deadlines, it needs room for 100 connections.
func RunSilence(t *testing.T, kinds map[string]Dial) {
	// On a busy machine, tests that open hundreds of connections would delay the others until their time is up.
	runTogether(t, kinds, map[string]networkTest{"slow handshakes": slowHandshakes, "full server": fullServer})
	runTogether(t, kinds, map[string]networkTest{"overtaken": overtakenIsNotResent, "late reply": overtakenReceivesReply})
	runTogether(t, kinds, map[string]networkTest{"dead connections": deadConnections, "stall": stall})
}

type networkTest func(*testing.T, *network)

// runTogether runs each test with each kind of client. The tests mostly wait, so all of them run at once.
func runTogether(t *testing.T, kinds map[string]Dial, tests map[string]networkTest) {
	var running sync.WaitGroup
	for kind, dial := range kinds {
		for name, test := range tests {
			running.Go(func() {
				t.Run(kind+"/"+name, func(t *testing.T) { test(t, newNetwork(t, dial)) })
			})
		}
	}
	running.Wait()
}

const handshake = 300 * time.Millisecond

// DialSlowly takes longer than the calls of [RunSilence], as a TLS handshake might. It gives up when ctx ends.
func DialSlowly(ctx context.Context, addr string) (net.Conn, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(handshake / 2):
		return net.Dial("tcp", addr)
	}
}

// slowHandshakes tests that calls succeed in the end, although each is shorter than a handshake.
func slowHandshakes(t *testing.T, n *network) {
	n.proxy.DelayHandshakes(handshake)
	n.proxy.Cut()
	locker, tries := redlatch.New(n.node), 0
	Eventually(t, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, handshake/3)
		defer cancel()
		tries++
		return locker.NewMutex(fmt.Sprint("lock ", tries)).TryLock(ctx) // an earlier try may have left its key
	})
}

// deadConnections tests that a holder reaches the server, although its client has only dead connections.
func deadConnections(t *testing.T, n *network) {
	n.openSeveral(t)
	m := redlatch.New(n.node).NewMutex("lock", redlatch.WithExpiry(time.Hour))
	Eventually(t, m.TryLock)
	n.proxy.DropSilently()
	Eventually(t, m.Extend)
}

// Await waits until the condition holds. The second argument names what the test waits for.
func Await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(testTimeout); !condition(); <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("still waiting for %s after %v", what, testTimeout)
		}
	}
}

// Eventually repeats a call until it succeeds. A busy machine can make any single call fail.
func Eventually(t *testing.T, call func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	for try := 1; ; try++ {
		err := call(ctx)
		switch {
		case err == nil && try > 1:
			t.Logf("try %d has succeeded", try)
			return
		case err == nil:
			return
		case ctx.Err() != nil:
			t.Fatalf("%d tries have failed: %v", try, err)
		}
	}
}
