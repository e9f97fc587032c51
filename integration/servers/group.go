package servers

import (
	"errors"
	"fmt"
	"slices"
	"sync"
)

// Max is the maximum number of servers in a [Group].
const Max = 5

// durable is the index of the server that keeps its data when it is killed. This is the last server, so a test uses it
// only if the test needs all servers or calls [Group.NodesAndDurable].
const durable = Max - 1

// TB contains the methods of testing.TB that this package uses.
type TB interface {
	Helper()
	Cleanup(func())
	Fatal(args ...any)
	Skip(args ...any)
	Name() string
}

// A Group is a set of servers that run the same Docker image. Each server is started when it is first needed. A Group
// is not safe for concurrent use.
type Group struct {
	engine  *Engine
	image   string
	servers [Max]*Server // nil if the server has not been started yet
}

// Image returns the image's name.
func (g *Group) Image() string { return g.image }

// Nodes returns n running servers, without keys, scripts, statistics or settings of earlier tests. If n is 5, the last
// server keeps its data when it is killed. Servers that were paused, killed or disconnected are replaced, so do not use
// the result of an earlier call again. They are older than the short pause: see [Server.AwaitAge].
func (g *Group) Nodes(t TB, n int) []*Server {
	t.Helper()
	places := make([]int, n)
	for i := range places {
		places[i] = i
	}
	return g.take(t, places)
}

// NodesAndDurable is like [Group.Nodes], but the last of the n servers always keeps its data when it is killed.
func (g *Group) NodesAndDurable(t TB, n int) []*Server {
	t.Helper()
	places := make([]int, n)
	for i := range places {
		places[i] = i
	}
	places[n-1] = durable
	return g.take(t, places)
}

// take returns the servers with the given indices.
func (g *Group) take(t TB, places []int) []*Server {
	t.Helper()
	servers := make([]*Server, len(places))
	errs := make([]error, len(places))
	var group sync.WaitGroup
	for i, place := range places {
		group.Go(func() {
			servers[i], errs[i] = g.ready(g.servers[place], place == durable)
			g.servers[place] = servers[i]
		})
	}
	group.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(fmt.Errorf("servers of %s: %w", g.image, err))
	}
	return slices.Clone(servers)
}

// ready returns a running, empty server. It reuses s or a server of an earlier test if possible, and starts a new server
// otherwise.
func (g *Group) ready(s *Server, durable bool) (*Server, error) {
	k := kind{g.image, durable}
	if s == nil {
		s = g.engine.takeFree(k)
	}
	for ; s != nil; s = g.engine.takeFree(k) {
		if !s.interrupted && s.reset() == nil {
			return s, nil
		}
		g.engine.stock(k)
		if err := g.engine.retire(s); err != nil {
			return s, err
		}
	}
	s, err := g.engine.unused(k)
	if err != nil {
		return nil, err
	}
	return s, retry(s.reset) // clears the command statistics of the startup; on a busy machine, a reply can time out
}

// end removes the servers that were interrupted, and makes the other servers available to other tests.
func (g *Group) end() {
	for place, s := range g.servers {
		switch k := (kind{g.image, place == durable}); {
		case s == nil:
		case s.interrupted:
			g.engine.stock(k)
			g.engine.retire(s) // after an error, Engine.Close tries again, and reports the container
		default:
			g.engine.addFree(k, s)
		}
	}
}
