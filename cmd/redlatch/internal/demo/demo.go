// Package demo implements the "redlatch demo" command. The demo starts several processes, called replicas, which hold
// one lock in turn. An independent referee checks whether two replicas hold the lock at the same time. Each period in
// which a replica holds the lock is called a turn. On a terminal, the demo draws the turns as a timeline. If the output
// is not a terminal, the demo prints them as lines of text.
package demo

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/terminal"
)

// A Config contains the settings of a demo.
type Config struct {
	Replicas int
	For      time.Duration

	// Nodes is how many servers the demo starts. With three or more servers, the demo stops one of them for a while.
	Nodes int

	// Servers lists existing servers for the demo to use. If Servers is nil, the demo starts its own servers.
	Servers *servers.Configuration

	// Patience is how long a request of a replica waits for a server.
	Patience time.Duration

	// Replica returns a command that calls the function [Replica] in a separate process. The slice argument contains
	// the addresses of the servers that the demo has started. If the slice is nil, the replica uses Config.Servers.
	Replica func(number int, embedded []string, lock string) (*exec.Cmd, error)

	Out io.Writer // receives the timeline and the summary
	Err io.Writer // receives the text that the replicas write to stderr

	schedule *schedule // if nil, Config.For determines the schedule
}

// A schedule contains a channel for each planned event of a demo. When the demo receives a value from a channel, the
// event happens.
type schedule struct {
	down, up <-chan time.Time // stop the first server, and start it again
	end      <-chan time.Time // end the demo
}

// lockName is the name of the lock. If the demo does not start its own servers, it appends a random suffix to this
// name.
const lockName = "redlatch-demo"

// frame is the time between two updates of the output.
const frame = 40 * time.Millisecond

// Run runs a demo and prints a summary. The demo ends after the duration c.For, or soon after ctx is cancelled. When
// Run returns, all replicas have ended and released the lock. But if a replica died while it held the lock, the lock
// remains until it expires.
//
// Run returns an error in these cases:
//
//   - The demo could not start.
//   - Two replicas held the lock at the same time.
//   - A replica failed.
//   - No replica acquired the lock.
//
// Otherwise, Run returns context.Cause(ctx).
func Run(ctx context.Context, c Config) error {
	if t := terminal.Of(c.Out); t != nil {
		c.Out = t // bypass the escaping writer; paint.text already escapes control characters
	}
	r := &runner{Config: c, lock: lockName, done: make(chan struct{})}
	if err := r.open(ctx); err != nil {
		return err
	}
	defer closeAll(r.embedded)

	v := newView(c.Out, c.Err, r.intro(), c.Replicas, len(r.embedded))
	r.recorder = newRecorder(c.Replicas)
	err := r.start()
	r.watch(ctx, v)
	v.close()
	if err != nil {
		return err
	}
	s := r.recorder.summary()
	s.print(c.Out, paintFor(c.Out))
	if err := s.err(ctx.Err() != nil); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// A runner runs one demo.
type runner struct {
	Config
	names    []string    // the names of all servers; the name of an embedded server is its address
	embedded []*embedded // the servers that the demo has started; nil if the field Servers is set
	lock     string
	recorder *recorder
	children []*child
	done     chan struct{} // closed when the last replica has ended
}

// open starts the embedded servers. If Config.Servers is set, it starts none, and instead checks that the configured
// servers respond.
func (r *runner) open(ctx context.Context) error {
	if r.Servers != nil {
		r.names = r.Servers.Names()
		// The random suffix allows several demos to use the same servers at the same time.
		r.lock = fmt.Sprintf("%s-%.6s", lockName, rand.Text())
		if err := r.Servers.Ping(ctx); err != nil {
			return err
		}
		return nil
	}
	nodes, err := startEmbedded(r.Nodes)
	for _, e := range nodes {
		r.names = append(r.names, e.addr)
	}
	r.embedded = nodes
	return err
}

// start starts the replicas. If one fails to start, the others are stopped. The channel r.done is closed when all
// started replicas have ended.
func (r *runner) start() error {
	var all sync.WaitGroup
	defer func() {
		go func() {
			all.Wait()
			close(r.done)
		}()
	}()
	for i := range r.Replicas {
		number := i + 1
		c, err := r.startOne(number)
		if err != nil {
			r.stop()
			return fmt.Errorf("cannot start replica %d: %w", number, err)
		}
		r.children = append(r.children, c)
		all.Go(func() {
			err := c.receive(func(m message) bool { return r.recorder.addMessage(number, m) })
			r.recorder.addExit(number, err)
		})
	}
	return nil
}

func (r *runner) startOne(number int) (*child, error) {
	var embedded []string
	if r.embedded != nil {
		embedded = r.names
	}
	cmd, err := r.Replica(number, embedded, r.lock)
	if err != nil {
		return nil, err
	}
	return startChild(cmd, func(line string) { r.recorder.addStderr(number, line) })
}

// stop orders all replicas to end.
func (r *runner) stop() {
	for _, c := range r.children {
		c.stop(stopTimeout + 2*r.Patience) // a replica can wait for its release, and then for pending releases
	}
}

// watch updates the view and handles the events of the schedule until the last replica has ended.
func (r *runner) watch(ctx context.Context, v view) {
	ticker := time.NewTicker(frame)
	defer ticker.Stop()
	schedule, interrupted := r.newSchedule(), ctx.Done()
	for {
		select {
		case <-ticker.C:
		case <-schedule.down:
			r.stopNode()
		case <-schedule.up:
			r.restartNode()
		case <-schedule.end:
			r.stop()
		case <-interrupted:
			interrupted = nil // nil disables this case, which must run only once
			r.stop()
		case <-r.done:
			v.update(r.recorder.drain())
			return
		}
		v.update(r.recorder.drain())
	}
}

// newSchedule returns the schedule of the demo. With three or more embedded servers, the demo stops the first server
// halfway through the run, and restarts it three quarters of the way through.
func (r *runner) newSchedule() *schedule {
	if r.schedule != nil {
		return r.schedule
	}
	s := &schedule{end: time.After(r.For)}
	if r.stopsNode() {
		s.down, s.up = time.After(r.For/2), time.After(r.For*3/4)
	}
	return s
}

// stopsNode reports whether the demo stops a server. With only two servers, the demo stops none, because the lock needs
// both.
func (r *runner) stopsNode() bool { return len(r.embedded) > 2 }

func (r *runner) stopNode() {
	r.embedded[0].stop()
	r.recorder.addNodeEvent(nodeDown, 1, fmt.Sprintf("server 1 (%s) stopped: %d of %d servers still run", r.names[0], len(r.names)-1, len(r.names)))
}

func (r *runner) restartNode() {
	if err := r.embedded[0].restart(); err != nil {
		r.recorder.addNodeEvent(notice, 1, fmt.Sprintf("server 1 (%s) cannot start again: %v", r.names[0], err))
		return
	}
	r.recorder.addNodeEvent(nodeUp, 1, fmt.Sprintf("server 1 (%s) started again, with its data", r.names[0]))
}
