package registry_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey/registry"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/quorum"
)

// A node is a memory.Node that counts the calls of Register. It can also hang during these calls, or refuse them.
type node struct {
	*memory.Node
	mu      sync.Mutex
	count   int           // guarded by mu
	hung    chan struct{} // requests block until this channel is closed, even if their contexts end; guarded by mu
	refusal error         // guarded by mu
}

func (n *node) Register(ctx context.Context, r protocol.Registration) (protocol.Registrations, error) {
	n.mu.Lock()
	n.count++
	hung, refusal := n.hung, n.refusal
	n.mu.Unlock()
	if hung != nil {
		<-hung
	}
	if refusal != nil {
		return protocol.Registrations{}, refusal
	}
	return n.Node.Register(ctx, r)
}

// A world holds the nodes of a test, and records the conflicts that are reported to hooks.
type world struct {
	*testing.T
	nodes []*node

	mu        sync.Mutex
	conflicts []string // guarded by mu
}

func inWorld(t *testing.T, nodes int, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t}
		for range nodes {
			w.nodes = append(w.nodes, &node{Node: memory.New()})
		}
		f(w)
		time.Sleep(time.Hour)
	})
}

func (w *world) pools(nodes ...int) (pools []pool.Pool) {
	for _, i := range nodes {
		pools = append(pools, w.nodes[i])
	}
	return pools
}

// lock acquires and releases a lock. Then it waits until no background work is left, and returns the conflicts that the
// hooks have received.
func (w *world) lock(l *redlatch.Locker) []string {
	w.Helper()
	m := l.NewMutex("lock", redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if e.Kind == redlatch.ConfigurationConflict {
			w.conflicts = append(w.conflicts, fmt.Sprint(e.Name, ": ", e.Err))
		}
	}))
	if err := m.Lock(context.Background()); err != nil {
		w.Fatal(err)
	}
	if err := m.Unlock(context.Background()); err != nil {
		w.Fatal(err)
	}
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	conflicts := w.conflicts
	w.conflicts = nil
	return conflicts
}

func (w *world) wantNone(client string, conflicts []string) {
	w.Helper()
	if len(conflicts) > 0 {
		w.Errorf("%s client: got conflicts %q, want none", client, conflicts)
	}
}

// registered returns the registrations on node i.
func (w *world) registered(i int) protocol.Registrations {
	w.Helper()
	r, err := w.nodes[i].Node.Register(w.Context(), protocol.Registration{})
	if err != nil {
		w.Fatal(err)
	}
	return r
}

// register sends the registration of another client to node i.
func (w *world) register(i int, r protocol.Registration) {
	w.Helper()
	if _, err := w.nodes[i].Node.Register(w.Context(), r); err != nil {
		w.Fatal(err)
	}
}

func (w *world) wantRequests(i, want int) {
	w.Helper()
	w.nodes[i].mu.Lock()
	defer w.nodes[i].mu.Unlock()
	if got := w.nodes[i].count; got != want {
		w.Errorf("node #%d: got %d requests, want %d", i, got, want)
	}
}

func TestClientsOfSeveralNodesRegister(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		one, same := redlatch.New(w.pools(0, 1, 2)...), redlatch.New(w.pools(2, 0, 1)...)
		w.wantNone("first", w.lock(one))
		w.wantNone("second", w.lock(same))
		var seen []string
		for i := range w.nodes {
			seen = append(seen, w.registered(i).Configurations...)
		}
		if len(seen) != 3 || seen[0] != seen[1] || seen[1] != seen[2] || !strings.HasPrefix(seen[0], "majority(") {
			t.Errorf("got registrations %q, want the same one on each node", seen)
		}
		time.Sleep(3 * time.Minute)
		if seen := w.registered(0).Configurations; len(seen) != 0 {
			t.Errorf("after three minutes: got registrations %q, want none", seen)
		}
	})
}

// A distant node needs longer for two requests than the node timeout allows.
type distant struct{ *node }

func (d distant) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	time.Sleep(450 * time.Millisecond)
	return d.node.Ask(ctx, req)
}

func (d distant) Register(ctx context.Context, r protocol.Registration) (protocol.Registrations, error) {
	time.Sleep(450 * time.Millisecond)
	if err := ctx.Err(); err != nil {
		return protocol.Registrations{}, err
	}
	return d.node.Register(ctx, r)
}

func TestDistantClientsRegister(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		l := redlatch.New(distant{w.nodes[0]}, distant{w.nodes[1]}, distant{w.nodes[2]})
		w.lock(l) // before its first answer, the slowest node can count as unresponsive
		time.Sleep(time.Minute)
		w.lock(l)
		time.Sleep(time.Second)
		for i := range w.nodes {
			if seen := w.registered(i).Configurations; len(seen) != 1 {
				t.Errorf("node %d: got registrations %q, want one", i, seen)
			}
		}
	})
}

// A client with a single node stores no registration there, however long the client runs.
func TestSingleNodeStoresNoRegistration(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		l := redlatch.New(w.pools(0)...)
		w.lock(l)
		w.wantRequests(0, 0)
		for range 50 {
			time.Sleep(10 * time.Second)
			w.lock(l)
			if r := w.registered(0); r.Name != "" || len(r.Configurations) > 0 {
				t.Fatalf("got %+v, want nothing", r)
			}
		}
		w.wantRequests(0, 8) // one a minute
		if keys := w.nodes[0].Keys(); len(keys) > 0 {
			t.Errorf("got keys %v, want none", keys)
		}
	})
}

// After an upgrade from one node to three nodes, a client that still uses only the first node is reported as a
// conflict.
func TestOldConfigurationIsReported(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		old, next := redlatch.New(w.pools(0)...), redlatch.New(w.pools(0, 1, 2)...)
		w.lock(old)
		w.wantNone("next", w.lock(next))
		if err := next.Check(w.Context()).Err(); err != nil {
			t.Errorf("before the old client has registered: %v", err)
		}
		time.Sleep(time.Minute)
		if got := w.lock(old); len(got) != 1 || !strings.Contains(got[0], "does not exclude majority(#0): both can hold") {
			t.Errorf("old client: got conflicts %q, want one", got)
		}
		const want = "lock: redlatch: clients on node #0 use the configuration majority(#0), which does not exclude majority(#0,#1,#2): both can hold the lock at the same time; other services in the same database count too, whatever their prefix; see https://github.com/redlatch/redlatch/blob/main/docs/redlock.md"
		if got := w.lock(next); !slices.Equal(got, []string{want}) {
			t.Errorf("next client: got conflicts %q, want %q", got, want)
		}
		if err := next.Check(w.Context()).Err(); err == nil || !strings.Contains(err.Error(), "clients use majority(#0), registered on #0") {
			t.Errorf("Check: got %v, want the conflict", err)
		}

		time.Sleep(5 * time.Minute) // the registrations of the three-node client have expired
		w.lock(old)
		time.Sleep(3 * time.Minute)
		if seen := w.registered(0).Configurations; len(seen) != 0 {
			t.Errorf("the old client is alone again, but registers %q", seen)
		}
	})
}

// The configurations of two consecutive steps of an upgrade do not conflict. The configurations of the first and third
// steps do conflict. Such a conflict is reported once, and again after ten minutes if it persists.
func TestConflictIsReportedOnce(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		old, joint, next := redlatch.New(w.pools(0)...), redlatch.NewJoint(w.pools(0), w.pools(0, 1, 2)), redlatch.New(w.pools(1, 2, 0)...)
		w.lock(old)
		w.wantNone("joint", w.lock(joint))
		time.Sleep(time.Minute)
		w.wantNone("old", w.lock(old)) // the old client registers, because it finds the joint configuration
		w.wantNone("joint", w.lock(joint))
		const want = "lock: redlatch: clients on node #2 use the configuration majority(#2), which does not exclude majority(#0,#1,#2): both can hold the lock at the same time; other services in the same database count too, whatever their prefix; see https://github.com/redlatch/redlatch/blob/main/docs/redlock.md"
		if got := w.lock(next); !slices.Equal(got, []string{want}) {
			t.Errorf("next client: got conflicts %q, want %q", got, want)
		}
		time.Sleep(time.Minute)
		w.wantNone("joint", w.lock(joint))
		if got := w.lock(old); len(got) != 1 || !strings.Contains(got[0], "does not exclude majority(#0): both can hold") {
			t.Errorf("old client: got conflicts %q, want one", got)
		}
		for range 8 {
			time.Sleep(time.Minute)
			w.lock(old)
			w.wantNone("next", w.lock(next))
		}
		time.Sleep(time.Minute)
		w.lock(old)
		if got := w.lock(next); !slices.Equal(got, []string{want}) {
			t.Errorf("after ten minutes: got conflicts %q, want %q", got, want)
		}
		time.Sleep(3 * time.Minute) // the old client's registration expires
		w.wantNone("later", w.lock(redlatch.New(w.pools(0, 1, 2)...)))
	})
}

// Both Lock and Extend register the configuration, but at most once a minute. After Close, they register nothing.
func TestRegistrationIsRareAndEndsWithClose(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		l := redlatch.New(w.pools(0, 1)...)
		for range 10 {
			w.lock(l)
		}
		w.wantRequests(0, 2) // the first sets the name, and the second registers the configuration
		m := l.NewMutex("lock", redlatch.WithExpiry(time.Hour))
		if err := m.Lock(w.Context()); err != nil {
			t.Fatal(err)
		}
		for range 12 {
			time.Sleep(10 * time.Second)
			if err := m.Extend(w.Context()); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		w.wantRequests(0, 6)
		if err := l.Close(context.Background()); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
		if err := m.Extend(w.Context()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		w.wantRequests(0, 6)
	})
}

// A node that loses its data also loses its name. A client that remembers the name restores it. However, a new client
// might give the node a different name first. The other nodes then still have registrations with the old name, and
// these must not be reported as conflicts.
func TestNodeThatLostItsName(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		l := redlatch.New(w.pools(0, 1, 2)...)
		w.lock(l)
		before := w.registered(1).Configurations
		w.nodes[0].Clear()
		time.Sleep(time.Minute)
		w.lock(l)
		if after := w.registered(0).Configurations; !slices.Equal(after, before) {
			t.Errorf("got registrations %q, want %q as before", after, before)
		}
		w.nodes[0].Clear()
		fresh := redlatch.New(&node{Node: w.nodes[0].Node}, &node{Node: w.nodes[1].Node}, &node{Node: w.nodes[2].Node})
		w.wantNone("new", w.lock(fresh))
		time.Sleep(time.Minute)
		w.wantNone("earlier", w.lock(l))
		w.wantNone("new", w.lock(fresh))
		if seen := w.registered(0).Configurations; len(seen) != 1 || slices.Equal(seen, before) {
			t.Errorf("got registrations %q, want one, with a new name for node #0, unlike %q", seen, before)
		}
	})
}

func TestUnreadableRegistrationsAreIgnored(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		l := redlatch.New(w.pools(0, 1)...)
		w.lock(l)
		time.Sleep(3 * time.Minute) // the nodes' names are no longer new
		for _, text := range []string{"x", "majority()", "majority(", "majority(a,a)", "majority((a))", "joint(majority(a))", "minority(a)", "joint(majority(a),x)", "majority(a),majority(b)"} {
			w.register(0, protocol.Registration{Configuration: text, TTL: time.Hour})
		}
		var many []string
		for i := range 65 {
			many = append(many, fmt.Sprint("n", i))
		}
		w.register(0, protocol.Registration{Configuration: "majority(" + strings.Join(many, ",") + ")", TTL: time.Hour})
		w.wantNone("the", w.lock(l))
		w.register(0, protocol.Registration{Configuration: "majority(a)", TTL: time.Hour})
		time.Sleep(time.Minute)
		if got := w.lock(l); len(got) != 1 || !strings.Contains(got[0], "majority(a)") {
			t.Errorf("got conflicts %q, want one with majority(a)", got)
		}
	})
}

// If the driver of a node hangs during a registration, Lock is not delayed. The node receives no other registration
// until the driver returns.
func TestRegistrationWithOneNodeHung(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		hung := make(chan struct{})
		w.nodes[2].hung = hung
		l := redlatch.New(w.pools(0, 1, 2)...)
		start := time.Now()
		w.lock(l)
		if took := time.Since(start); took != 0 {
			t.Errorf("Lock and Unlock took %v, want 0", took)
		}
		for range 10 {
			time.Sleep(time.Minute)
			w.lock(l)
		}
		w.wantRequests(2, 1)
		close(hung)
		w.nodes[2].hung = nil
		time.Sleep(time.Minute)
		w.lock(l)
		if seen := w.registered(2).Configurations; len(seen) != 1 {
			t.Errorf("after the node recovered: got registrations %q, want one", seen)
		}
	})
}

// If a server refuses a registration, the client tries again later.
func TestForbiddenRegistration(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.nodes[0].refusal = &pool.ServerError{Message: "NOPERM this user has no permissions to run the 'zadd' command"}
		l := redlatch.New(w.pools(0, 1)...)
		for range 3 {
			w.wantNone("the", w.lock(l))
			time.Sleep(time.Minute)
		}
		w.wantRequests(0, 3)
		w.nodes[0].refusal = nil
		w.lock(l)
		if seen := w.registered(0).Configurations; len(seen) != 1 {
			t.Errorf("after the server has allowed it: got registrations %q, want one", seen)
		}
	})
}

// An asker is a pool that does not support registrations.
type asker struct{ pool.Pool }

func TestNothingIsRegisteredIfOneNodeKeepsNoRegistrations(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.lock(redlatch.New(append(w.pools(0, 1), asker{memory.New()})...))
		w.wantRequests(0, 0)
	})
}

// Two servers have the same name if one was created from a copy of the other's data. A client that uses both must not
// register its configuration.
func TestNothingIsRegisteredIfTwoNodesHaveOneName(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		for i := range w.nodes {
			w.register(i, protocol.Registration{Name: "same", Known: true})
		}
		l := redlatch.New(w.pools(0, 1)...)
		w.lock(l)
		if seen := w.registered(0).Configurations; len(seen) != 0 {
			t.Errorf("got registrations %q, want none", seen)
		}
		if err := l.Check(context.Background()).Err(); err == nil || !strings.Contains(err.Error(), "this server has the same name as #0, same") {
			t.Errorf("Check: got %v, want the common name", err)
		}
	})
}

func TestDue(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		name  string
		nodes int
		at    []time.Duration // the times at which Due is called
		want  []bool
	}{
		{"several nodes", 3, []time.Duration{0, 0, time.Minute - 1, time.Minute, 2*time.Minute - 1, time.Hour}, []bool{true, false, false, true, false, true}},
		{"one node", 1, []time.Duration{0, 0, time.Minute - 1, time.Minute, 2*time.Minute - 1, time.Hour}, []bool{false, false, false, true, false, true}},
		{"clock set back", 3, []time.Duration{0, -time.Hour, time.Minute - time.Hour - 1}, []bool{true, true, false}},
	} {
		t.Run(test.name, func(t *testing.T) {
			var pools []pool.Pool
			var clients []*registry.Histories
			for range test.nodes {
				pools, clients = append(pools, memory.New()), append(clients, new(registry.Histories))
			}
			r := registry.New(quorum.Majority(quorum.First(test.nodes)), pools, clients, nil, nil)
			for i, at := range test.at {
				if got := r.Due(start.Add(at), true); got != test.want[i] {
					t.Errorf("call %d, at %v: got %v, want %v", i, at, got, test.want[i])
				}
			}
		})
	}
}
