package faults

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/integration/soak"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

const (
	// fencedExpiry is the expiry of the locks. After a restart, a server grants no locks for this duration.
	fencedExpiry = 2 * time.Second

	fencedProcessCount = 8
	fencedDuration     = 12 * time.Second
)

// A fencedHold describes one acquisition of the lock, as reported by a client process.
type fencedHold struct {
	At    time.Duration // a time at which the process held the lock, as soak.Clock returns it
	Fence uint64
}

// runFencedClient is the main function of a process in which the given number of goroutines acquire and release locks.
// The process prints a line after each acquisition, and ends when its standard input is closed.
func runFencedClient(goroutines string, addresses []string) error {
	n, err := strconv.Atoi(goroutines)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	var pools []pool.Pool
	for _, address := range addresses {
		pools = append(pools, redigo.NewPool(&redis.Pool{
			MaxIdle: 10,
			Dial:    func() (redis.Conn, error) { return redis.Dial("tcp", address) },
		}))
	}
	locker := redlatch.New(pools...)
	errs := make(chan error, n)
	var mu sync.Mutex // guards out
	out := json.NewEncoder(os.Stdout)
	for range n {
		m := locker.NewMutex("fenced", redlatch.WithFence(), redlatch.WithRestartGuard(fencedExpiry), redlatch.WithExpiry(fencedExpiry),
			redlatch.WithNodeTimeout(fencedExpiry/2)) // the machine is slow while it starts servers
		go func() {
			for {
				err := m.Lock(ctx)
				if ctx.Err() != nil {
					m.Unlock(context.Background()) // in case the lock was acquired
					errs <- nil
					return
				}
				if err != nil {
					errs <- fmt.Errorf("Lock: %w", err)
					return
				}
				// Read the clock first, and check Until afterwards. If the lock is still valid during the check, the
				// process also held the lock when it read the clock.
				hold := fencedHold{soak.Clock(), m.Fence()}
				if now := time.Now(); now.Before(m.Until()) && now.Round(0).Before(m.Until().Round(0)) {
					mu.Lock()
					out.Encode(hold)
					mu.Unlock()
				}
				time.Sleep(app.WorkTime)              // simulates work under the lock
				m.Unlock(context.Background())        // can fail, because a server may be down
				time.Sleep(app.ContenderDelay(0) / 2) // gives other clients a chance to acquire the lock
			}
		}()
	}
	for range n {
		if err := <-errs; err != nil {
			return err
		}
	}
	closeCtx, stop := context.WithTimeout(context.Background(), suite.Timeout)
	defer stop()
	locker.Close(closeCtx) // the error is ignored, because servers that are down cannot confirm releases
	return nil
}

// A fencedProcess is a process that runs runFencedClient.
type fencedProcess struct {
	in        io.Closer
	cmd       *exec.Cmd
	out       *bufio.Scanner
	holds     []fencedHold // other goroutines must not use this field until readOutput returns
	holdCount atomic.Int64 // the length of holds
}

func startFencedProcess(t *testing.T, nodes []*servers.Server, goroutines int) *fencedProcess {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{strconv.Itoa(goroutines)}
	for _, s := range nodes {
		args = append(args, s.Addr())
	}
	p := &fencedProcess{cmd: exec.Command(program, args...)}
	p.cmd.Env = append(os.Environ(), suite.RoleVariable+"=fenced", "GORACE=atexit_sleep_ms=0")
	p.cmd.Stderr = os.Stderr
	in, err := p.cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	p.in, p.out = in, bufio.NewScanner(out)
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.cmd.Process.Kill() }) // has no effect if the process has ended
	return p
}

// readOutput records the output of the process until the process ends.
func (p *fencedProcess) readOutput() error {
	for p.out.Scan() {
		var hold fencedHold
		if err := json.Unmarshal(p.out.Bytes(), &hold); err != nil {
			return fmt.Errorf("a process has printed %q, which is not JSON: %w", p.out.Text(), err)
		}
		p.holds = append(p.holds, hold)
		p.holdCount.Add(1)
	}
	return p.cmd.Wait()
}

// Processes contend for a lock with fencing tokens and the restart guard. Meanwhile, the test kills and restarts the
// servers, one at a time. One server keeps its data, and two servers lose their data. Each holder gets a greater
// fencing token than all earlier holders.
//
// The environment variable FENCES_FOR sets the duration of the test.
func TestFencingTokensRise(t *testing.T) {
	length := fencedDuration
	if text := os.Getenv("FENCES_FOR"); text != "" {
		var err error
		if length, err = time.ParseDuration(text); err != nil {
			t.Fatalf("FENCES_FOR: %v", err)
		}
	}
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes := g.NodesAndDurable(t, 3)
		var processes []*fencedProcess
		for i := range fencedProcessCount {
			processes = append(processes, startFencedProcess(t, nodes, 1+i%2))
		}
		var readers sync.WaitGroup
		for i, p := range processes {
			readers.Go(func() {
				if err := p.readOutput(); err != nil {
					t.Errorf("process %d: %v", i, err)
				}
			})
		}
		restarts := restartInTurn(t, nodes, length)
		expect.Eventually(t, "every process has held the lock", func() bool {
			return !slices.ContainsFunc(processes, func(p *fencedProcess) bool { return p.holdCount.Load() == 0 })
		})
		for _, p := range processes {
			p.in.Close()
		}
		readers.Wait()
		var holds []fencedHold
		for _, p := range processes {
			holds = append(holds, p.holds...)
		}
		slices.SortFunc(holds, func(a, b fencedHold) int { return cmp.Compare(a.At, b.At) })
		last := uint64(0)
		for i, hold := range holds {
			if hold.Fence <= last {
				t.Errorf("hold %d of %d: got the fencing token %d after %d, want a greater one", i, len(holds), hold.Fence, last)
			}
			last = hold.Fence
		}
		t.Logf("%d holds, %d restarts", len(holds), restarts)
	})
}

// restartInTurn kills and restarts random nodes, one after the other, until the given time has passed. Before it kills
// the next node, it waits until the previous node grants locks again. It returns the number of restarts.
func restartInTurn(t *testing.T, nodes []*servers.Server, length time.Duration) int {
	t.Helper()
	n := 0
	for end := time.Now().Add(length); time.Now().Before(end); n++ {
		s := nodes[rand.IntN(len(nodes))]
		if err := s.Kill(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(rand.N(time.Second)) // varies how long the clients run without this server
		if err := s.Start(); err != nil {
			t.Fatal(err)
		}
		// Wait until the server grants locks again, and a little longer.
		time.Sleep(fencedExpiry + time.Second + rand.N(time.Second/2))
	}
	return n
}
