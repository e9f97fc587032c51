package servers

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/lock/restart"
)

// This file gives the tests servers that are older than the short pause. On a younger one, the first calls would wait, and would
// send further commands.

// reserveSize is how many servers of each kind age in advance, once the tests have begun to use up that kind.
const reserveSize = 3

// A reserve contains servers that no test has used yet. The zero value is ready for use, and is safe for concurrent use.
type reserve struct {
	mu     sync.Mutex
	orders map[kind][]order // the oldest first; guarded by mu
	starts sync.WaitGroup
}

// An order waits until its server answers, and returns it.
type order func() (*Server, error)

// stock starts servers in the background, until the reserve of their kind is full. A server that keeps its data is rarely needed.
func (e *Engine) stock(k kind) {
	r := &e.reserve
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.orders == nil {
		r.orders = make(map[kind][]order)
	}
	for !k.durable && len(r.orders[k]) < reserveSize {
		started := sync.OnceValues(func() (*Server, error) { return e.start(k.image, k.options()) })
		r.orders[k] = append(r.orders[k], started)
		r.starts.Go(func() { started() }) // the test that takes the order gets its error
	}
}

// unused returns a server that no test has used, and that is older than the short pause. It can also return a server together
// with an error.
func (e *Engine) unused(k kind) (s *Server, err error) {
	if started := e.reserve.take(k); started != nil {
		e.stock(k)
		s, err = started()
	} else {
		s, err = e.start(k.image, k.options())
	}
	if err != nil {
		return s, err
	}
	return s, s.AwaitAge()
}

// take removes the oldest order of a kind, and returns it. It returns nil if there is none.
func (r *reserve) take(k kind) (oldest order) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if orders := r.orders[k]; len(orders) > 0 {
		oldest, r.orders[k] = orders[0], orders[1:]
	}
	return oldest
}

// AwaitAge returns when a new client can tell that the server has been running for longer than the short pause.
func (s *Server) AwaitAge() error {
	return retry(func() error {
		info, err := s.Info("server")
		if err != nil {
			return err
		}
		uptime, _ := strconv.Atoi(info["uptime_in_seconds"])
		if age := time.Duration(uptime-1) * time.Second; age < restart.ShortPause { // the uptime can be a second too high
			return fmt.Errorf("%s has been running for only %v", s.Addr(), age)
		}
		return nil
	})
}
