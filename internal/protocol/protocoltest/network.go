package protocoltest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// RunNetwork tests that a driver implements [pool.Pool] correctly, even if the network fails. It
// first runs the tests of [Run], [RunFences] and [RunHelperKeys]. Then it puts a proxy between the
// driver and the server. The proxy simulates failures of the network, such as lost replies and
// refused connections.
//
// The server argument is the address of a running server, as host:port. The function dial must
// create a new client for the server at addr, and return a node that uses this client. It must
// close the client when the test ends.
func RunNetwork(t *testing.T, server string, dial func(t testing.TB, addr string) pool.Pool) {
	Run(t, dial(t, server))
	RunFences(t, dial(t, server))
	RunHelperKeys(t, dial)
	tests := make(map[string]func(*testing.T))
	for name, test := range map[string]func(network, *testing.T){
		"hang until the timeout":      network.hangUntilTimeout,
		"hang until the context":      network.hangUntilContext,
		"answer too late":             network.answerTooLate,
		"refuse":                      network.refuse,
		"refuse concurrent calls":     network.refuseConcurrent,
		"cut idle connections":        network.cutIdle,
		"become a replica":            network.becomeReplica,
		"become a replica of Redis 6": network.becomeOldReplica,
		"lose the reply of acquire":   network.loseAcquire,
		"lose the reply of a retry":   network.loseRetry,
		"lose the reply of release":   network.loseRelease,
		"lose the reply of extend":    network.loseExtend,
		"concurrent calls":            network.concurrent,
		"lose concurrent replies":     network.loseConcurrent,
		"many timeouts leave nothing": network.storm,
	} {
		tests[name] = func(t *testing.T) {
			label(t)
			proxy := NewProxy(t, server)
			through := dial(t, proxy.Addr())
			test(network{proxy, conformance{through}, conformance{dial(t, server)}}, t)
		}
	}
	runParallel(t, tests)
}

// network gives a test access to a node, both through the proxy and directly.
type network struct {
	proxy   *Proxy
	through conformance
	direct  conformance
}

// short is the timeout of calls that are meant to time out.
const short = 20 * time.Millisecond

// warmUp makes sure that the client has a connection and that the server has loaded each script.
func (n network) warmUp(t *testing.T) {
	t.Helper()
	name := n.direct.name(t, "v")
	n.askUntilAnswered(t, protocol.Request{Op: protocol.Check, Name: name, Value: "v"})
	n.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "v"})
	n.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Extend, Name: name, Value: "v"})
	n.through.want(t, protocol.Other, protocol.Request{Op: protocol.Acquire, Name: name, Value: "w", Explain: true})
	n.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "v"})
	n.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "v"})
}

// askUntilAnswered repeats a request until the node answers. Some clients stop dialling for a
// moment after many failed dials.
func (n network) askUntilAnswered(t *testing.T, req protocol.Request) protocol.Answer {
	t.Helper()
	req.Timeout = testTimeout
	for deadline := time.Now().Add(testTimeout); ; <-time.After(time.Millisecond) {
		a, err := n.through.pool.Ask(context.Background(), req)
		if err == nil {
			return a
		}
		var failure *net.OpError
		unconnected := errors.Is(err, pool.ErrNotSent) || (errors.As(err, &failure) && failure.Op == "dial")
		if !unconnected || time.Now().After(deadline) {
			t.Fatalf("%v after the node has recovered: %v", req.Op, err)
		}
	}
}

// wantReturn tests that a call returns with the given error even if the node does not answer. In
// some clients, several calls wait for the same new connection. If one of these calls is abandoned,
// the other calls can fail before they have sent anything. In that case, wantReturn repeats the
// call.
func (n network) wantReturn(t *testing.T, ctx context.Context, req protocol.Request, want error) {
	t.Helper()
	done := make(chan error, 1)
	go func() {
		for {
			_, err := n.through.pool.Ask(ctx, req)
			if errors.Is(err, want) || !errors.Is(err, pool.ErrNotSent) {
				done <- err
				return
			}
		}
	}()
	select {
	case err := <-done:
		if !errors.Is(err, want) {
			t.Errorf("%v: got the error %v, want one that matches %v", req.Op, err, want)
		}
	case <-time.After(testTimeout):
		t.Errorf("%v has not returned after %v", req.Op, testTimeout)
	}
}

func (n network) hangUntilTimeout(t *testing.T) {
	for _, state := range []string{"new connection", "warm connection"} {
		if state == "warm connection" {
			n.warmUp(t)
		}
		name := n.direct.name(t, "v")
		n.proxy.Stop()
		for _, op := range []protocol.Op{protocol.Acquire, protocol.Extend, protocol.Release, protocol.Check} {
			n.wantReturn(t, context.Background(), protocol.Request{Op: op, Name: name, Value: "v", Expiry: expiry, Timeout: short}, pool.ErrNoAnswer)
		}
		big := name + string(make([]byte, 8<<20)) // larger than the buffer of any socket
		n.wantReturn(t, context.Background(), protocol.Request{Op: protocol.Check, Name: big, Value: "v", Timeout: short}, pool.ErrNoAnswer)
		n.proxy.Resume()
		n.warmUp(t)
	}
}

func (n network) hangUntilContext(t *testing.T) {
	n.warmUp(t)
	name := n.direct.name(t, "v")
	n.proxy.Stop()
	for _, op := range []protocol.Op{protocol.Acquire, protocol.Extend, protocol.Release, protocol.Check} {
		req := protocol.Request{Op: op, Name: name, Value: "v", Expiry: expiry, Timeout: 10 * testTimeout}
		ctx, cancel := context.WithTimeout(context.Background(), short)
		n.wantReturn(t, ctx, req, context.DeadlineExceeded)
		cancel()
		ctx, cancel = context.WithCancel(context.Background())
		time.AfterFunc(short, cancel)
		n.wantReturn(t, ctx, req, context.Canceled)
		cancel()
	}
	n.proxy.Resume()
	n.warmUp(t)
}

// answerTooLate tests that a reply that arrives after its call has timed out is not mistaken for
// the reply to the next command.
func (n network) answerTooLate(t *testing.T) {
	n.warmUp(t)
	held, free := n.direct.name(t, "v"), n.direct.name(t, "v")
	n.direct.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: held, Value: "v"})
	for range 8 {
		n.proxy.Stop()
		n.wantReturn(t, context.Background(), protocol.Request{Op: protocol.Check, Name: held, Value: "v", Timeout: short}, pool.ErrNoAnswer)
		n.proxy.Resume()
		if a := n.askUntilAnswered(t, protocol.Request{Op: protocol.Check, Name: free, Value: "v"}); a.State != protocol.Absent {
			t.Fatalf("check of a free key: got %v, want absent", a.State)
		}
	}
}

func (n network) refuse(t *testing.T) {
	n.warmUp(t)
	name := n.direct.name(t, "v")
	n.proxy.Refuse()
	acquire := protocol.Request{Op: protocol.Acquire, Name: name, Value: "v", Expiry: expiry, Timeout: testTimeout}
	// The first calls may fail on old connections that are broken.
	for deadline := time.Now().Add(testTimeout); ; {
		_, err := n.through.pool.Ask(context.Background(), acquire)
		if err == nil {
			t.Fatal("got an answer, although the proxy refuses connections")
		}
		if errors.Is(err, pool.ErrNotSent) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("still %v, want an error that matches ErrNotSent", err)
		}
	}
	n.direct.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "v"})
	n.proxy.Accept(t)
	n.warmUp(t)
}

// refuseConcurrent tests that each of several concurrent calls returns an error if the driver cannot
// connect.
func (n network) refuseConcurrent(t *testing.T) {
	n.warmUp(t)
	n.proxy.Refuse()
	var wait sync.WaitGroup
	for range 16 {
		name := n.direct.name(t, "v")
		wait.Go(func() {
			acquire := protocol.Request{Op: protocol.Acquire, Name: name, Value: "v", Expiry: expiry, Timeout: time.Second}
			for range 2 { // the first call may fail on an old connection that is broken
				if a, err := n.through.pool.Ask(t.Context(), acquire); err == nil {
					t.Errorf("got %+v, although the proxy refuses connections", a)
				}
			}
		})
	}
	wait.Wait()
	n.proxy.Accept(t)
	n.warmUp(t)
}

// cutIdle tests that each command succeeds even if the server has closed the idle connections.
func (n network) cutIdle(t *testing.T) {
	name := n.direct.name(t, "v")
	for _, req := range []protocol.Request{
		{Op: protocol.Acquire}, {Op: protocol.Extend}, {Op: protocol.Check}, {Op: protocol.Release}, {Op: protocol.Acquire, Explain: true}, {Op: protocol.Release},
	} {
		n.openSeveral(t)
		n.proxy.Cut()
		req.Name, req.Value = name, "v"
		n.through.want(t, protocol.Yes, req)
	}
}

// becomeReplica tests that commands and scripts succeed even if the existing connections lead to a
// server that has become a replica.
func (n network) becomeReplica(t *testing.T) {
	name := n.direct.name(t, "v")
	for _, req := range []protocol.Request{{Op: protocol.Acquire}, {Op: protocol.Release}} {
		n.openSeveral(t)
		n.proxy.Demote()
		req.Name, req.Value = name, "v"
		n.through.want(t, protocol.Yes, req)
	}
}

// becomeOldReplica is like becomeReplica, but READONLY stands in the middle of a script's error.
func (n network) becomeOldReplica(t *testing.T) {
	n.proxy.imitateRedis6()
	n.becomeReplica(t)
}

// openSeveral makes the driver open several connections, and leaves them idle.
func (n network) openSeveral(t *testing.T) {
	var wait sync.WaitGroup
	for range 8 {
		wait.Go(func() { n.warmUp(t) })
	}
	wait.Wait()
}

// askAndLoseReply sends a request and makes the proxy drop the reply. The request still takes
// effect. If the driver retries immediately, the proxy may also drop the second reply.
func (n network) askAndLoseReply(t *testing.T, req protocol.Request) (protocol.Answer, error) {
	t.Helper()
	n.proxy.DropReplies(true)
	served := make(chan struct{})
	go func() {
		defer close(served)
		n.waitForDroppedReply()
		n.proxy.DropReplies(false)
	}()
	req.Expiry, req.Timeout = expiry, testTimeout
	a, err := n.through.pool.Ask(context.Background(), req)
	<-served
	return a, err
}

// waitForDroppedReply waits until the proxy has dropped a reply.
func (n network) waitForDroppedReply() {
	for deadline := time.Now().Add(testTimeout); time.Now().Before(deadline) && n.proxy.droppedReplies() == 0; <-time.After(time.Millisecond) {
	}
}

// If the reply to an Acquire request is lost, Ask must return Yes, or an error that does not match
// ErrNotSent.
func (n network) loseAcquire(t *testing.T) { n.loseAny(t, protocol.Request{Op: protocol.Acquire}) }
func (n network) loseRetry(t *testing.T) {
	n.loseAny(t, protocol.Request{Op: protocol.Acquire, Explain: true})
}

func (n network) loseAny(t *testing.T, req protocol.Request) {
	for range 8 {
		n.warmUp(t)
		name := n.direct.name(t, "v")
		req.Name, req.Value = name, "v"
		if a, err := n.askAndLoseReply(t, req); err == nil && a.State != protocol.Yes {
			t.Fatalf("got %+v for a key that was free and holds the value", a)
		} else if errors.Is(err, pool.ErrNotSent) {
			t.Fatalf("got %v for a request that was sent", err)
		}
		n.direct.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "v"})
		n.direct.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "v"})
	}
}

// concurrent makes calls at the same time and cancels some of them. Each remaining call must
// receive the answer to its own request.
func (n network) concurrent(t *testing.T) {
	n.warmUp(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var wait sync.WaitGroup
	for i := range 64 {
		name := n.direct.name(t, "v", "w")
		if i%4 == 0 {
			wait.Go(func() { // the result does not matter
				n.through.pool.Ask(ctx, protocol.Request{Op: protocol.Acquire, Name: name, Value: "v", Expiry: expiry, Timeout: testTimeout})
			})
			continue
		}
		wait.Go(func() {
			for range 8 {
				n.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "v"})
				n.through.want(t, protocol.Other, protocol.Request{Op: protocol.Acquire, Name: name, Value: "w"})
				n.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Extend, Name: name, Value: "v"})
				n.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "v"})
				n.through.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "v"})
			}
		})
		if i == 32 {
			cancel()
		}
	}
	wait.Wait()
}

// loseConcurrent is like loseAcquire, but with concurrent calls that may share a connection.
func (n network) loseConcurrent(t *testing.T) {
	n.warmUp(t)
	n.proxy.DropReplies(true)
	var wait sync.WaitGroup
	for range 16 {
		name := n.direct.name(t, "v")
		wait.Go(func() {
			req := protocol.Request{Op: protocol.Acquire, Name: name, Value: "v", Expiry: expiry, Timeout: testTimeout}
			a, err := n.through.pool.Ask(t.Context(), req)
			if err == nil && a.State != protocol.Yes {
				t.Errorf("got %+v for a key that was free", a)
			}
			check := protocol.Request{Op: protocol.Check, Name: name, Value: "v"}
			switch {
			case err == nil:
				n.direct.want(t, protocol.Yes, check)
			case errors.Is(err, pool.ErrNotSent):
				n.direct.want(t, protocol.Absent, check)
			}
		})
	}
	n.waitForDroppedReply()
	n.proxy.DropReplies(false)
	wait.Wait()
}

func (n network) loseRelease(t *testing.T) {
	for range 8 {
		n.warmUp(t)
		name := n.direct.name(t, "v")
		n.direct.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "v"})
		a, err := n.askAndLoseReply(t, protocol.Request{Op: protocol.Release, Name: name, Value: "v"})
		repeated := a.State == protocol.Absent && (a.Resent || n.through.hidesResends())
		if err == nil && a.State != protocol.Yes && !repeated {
			t.Fatalf("got %+v for a key that held the value", a)
		}
		n.direct.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "v"})
	}
}

func (n network) loseExtend(t *testing.T) {
	n.warmUp(t)
	name := n.direct.name(t, "v")
	n.direct.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "v"})
	if a, err := n.askAndLoseReply(t, protocol.Request{Op: protocol.Extend, Name: name, Value: "v"}); err == nil && a.State != protocol.Yes {
		t.Fatalf("got %+v for a key that holds the value", a)
	}
}

// storm sends many requests to a node that does not answer, and then checks that no goroutines are
// left.
func (n network) storm(t *testing.T) {
	n.warmUp(t)
	before := goroutines(t)
	n.proxy.Stop()
	var wait sync.WaitGroup
	for i := range 64 {
		wait.Go(func() {
			for range 4 {
				req := protocol.Request{Op: protocol.Check, Name: fmt.Sprint("pooltest storm ", i), Value: "v", Timeout: short}
				if _, err := n.through.pool.Ask(context.Background(), req); err == nil {
					t.Error("got an answer from a node that hangs")
				}
			}
		})
	}
	wait.Wait()
	n.proxy.Resume()
	for deadline := time.Now().Add(testTimeout); goroutines(t) > before; <-time.After(time.Millisecond) {
		n.proxy.Cut() // also closes connections that were dialled in the meantime
		if time.Now().After(deadline) {
			buffer := make([]byte, 1<<20)
			t.Fatalf("%d goroutines, %d before:\n%s", goroutines(t), before, buffer[:runtime.Stack(buffer, true)])
		}
	}
	n.warmUp(t)
}
