package servers

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/gomodule/redigo/redis"
)

// A route is a way to a container other than a published port. Docker Desktop and rootless Docker offer no such route.
type route struct {
	once   sync.Once
	exists bool  // set by once
	err    error // why the probe has failed; set by once
}

// find returns the result of the probe, which runs only in the first call.
func (r *route) find(probe func(image string) (bool, error), image string) (exists bool, err error) {
	r.once.Do(func() { r.exists, r.err = probe(image) })
	return r.exists, r.err
}

// NeedContainerIPs skips the test if this process cannot connect to the IP addresses of containers. [Engine.LeftOut]
// reports the test.
func (g *Group) NeedContainerIPs(t TB) {
	t.Helper()
	g.need(t, &g.engine.containerIPs, g.engine.probeContainerIPs)
}

// needHostNetwork is like NeedContainerIPs, for tests whose containers must share the network of this process.
func (g *Group) needHostNetwork(t TB) {
	t.Helper()
	g.need(t, &g.engine.hostNetwork, g.engine.probeHostNetwork)
}

func (g *Group) need(t TB, r *route, probe func(image string) (bool, error)) {
	t.Helper()
	exists, err := r.find(probe, g.image)
	if err != nil {
		t.Fatal(fmt.Errorf("probing the network of Docker: %w", err))
	}
	if !exists {
		g.engine.mu.Lock()
		defer g.engine.mu.Unlock()
		g.engine.leftOut = append(g.engine.leftOut, t.Name())
		t.Skip("needs more than the published ports of containers")
	}
}

// LeftOut returns an error that names the tests that were skipped because Docker lacks a route to its containers. It
// returns nil if there are no such tests.
func (e *Engine) LeftOut() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.leftOut) == 0 {
		return nil
	}
	return fmt.Errorf("these tests need the IP addresses of containers or the host network, which this Docker engine does not offer: %s",
		strings.Join(slices.Compact(slices.Sorted(slices.Values(e.leftOut))), ", "))
}

// errNoHostNetwork is returned by [Engine.CheckHostNetwork].
var errNoHostNetwork = errors.New("the containers cannot share the network of this machine: " +
	"use a Docker engine that runs as root on this machine, instead of Docker Desktop or rootless Docker")

// CheckHostNetwork returns an error if [Engine.StartLocal] cannot work with this Docker engine. The first call starts a
// server of the image to find out.
func (e *Engine) CheckHostNetwork(image string) error {
	exists, err := e.hostNetwork.find(e.probeHostNetwork, image)
	if err == nil && !exists {
		return errNoHostNetwork
	}
	return err
}

// probeContainerIPs reports whether a server that answers at its published port also answers at its own IP address.
func (e *Engine) probeContainerIPs(image string) (bool, error) {
	s, err := e.start(image, noPersistence)
	if err != nil {
		return false, err
	}
	defer s.Remove() // after an error, Engine.Close tries again
	host, port, err := s.PeerAddr()
	if err != nil {
		return false, err
	}
	_, answers := greet(net.JoinHostPort(host, port))
	return answers, nil
}

// probeHostNetwork reports whether a server on the host network shares the network of this process. An answer is not
// enough, because some virtual machines forward the ports of their servers, but no connections in the other direction.
func (e *Engine) probeHostNetwork(image string) (bool, error) {
	s, err := e.launchLocal(image, Local{})
	if err != nil {
		return false, err
	}
	defer s.Remove() // after an error, Engine.Close tries again
	if err := retry(s.answersInside); err != nil {
		return false, err
	}
	direct, _ := greet(s.Addr())
	return direct, nil
}

// answersInside returns an error unless the server answers a client in its own container.
func (s *Server) answersInside() error {
	output, _, err := s.Run("$(command -v valkey-cli || command -v redis-cli) -p " + s.port + " ping")
	if err == nil && !strings.Contains(output, "PONG") {
		err = fmt.Errorf("%s does not answer in its container: %s", s.Addr(), output)
	}
	return err
}

// greet reports whether a running server answers at addr, and whether the connection is direct, without a proxy. The
// kernel accepts connections even on a busy machine, so only the reply needs a long timeout.
func greet(addr string) (direct, answers bool) {
	conn, err := net.DialTimeout("tcp", addr, adminTimeout)
	if err != nil {
		return false, false
	}
	defer conn.Close()
	clients, err := redis.String(redis.NewConn(conn, startTimeout, startTimeout).Do("CLIENT", "LIST"))
	return strings.Contains(clients, " addr="+conn.LocalAddr().String()+" "), err == nil
}
