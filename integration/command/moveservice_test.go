package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
)

// These are the locks of a movingService.
const (
	reportLock   = "app:report" // the lock of the guide's program
	leaderLock   = "app:leader"
	retainedLock = "app:daily"
)

// endlessTries makes a mutex wait until its context ends.
var endlessTries = []dropin.Option{app.LongTimeoutDropin, dropin.WithTries(1_000_000)}

// A movingService is the load in the tests of docs/redlock.md. Each of its replicas is a candidate for leaderLock, and
// competes for reportLock both with the guide's program and with the drop-in.
type movingService struct {
	t        *testing.T
	nodes    []*servers.Server
	program  string
	replicas []*movingReplica // the oldest first

	reports, leaders turnLog
	leader           atomic.Pointer[redlatch.Mutex] // nil between two leaders
}

// A movingReplica contains the clients of one stage.
type movingReplica struct {
	programTurns, dropinTurns atomic.Int64
	stop                      func() // returns when the clients have ended
}

func newMovingService(t *testing.T, nodes []*servers.Server) *movingService {
	_, err := buildCommand() // before any lock is held
	suite.Must(t, err)
	return &movingService{t: t, nodes: nodes, program: buildProgramInGuide(t), reports: newTurnLog(t), leaders: newTurnLog(t)}
}

// rollOut starts a replica with the given setting of LOCK_SERVERS, lets it compete with the old one, and stops the old one.
func (s *movingService) rollOut(setting string) {
	s.replicas = append(s.replicas, s.start(setting))
	s.awaitTurns()
	if len(s.replicas) > 1 {
		s.replicas[0].stop()
		s.replicas = s.replicas[1:]
	}
	expect.Eventually(s.t, "a leader with "+setting, func() bool { return s.leader.Load() != nil })
}

// awaitTurns returns when each client has begun and finished another turn.
func (s *movingService) awaitTurns() {
	goals := make(map[*atomic.Int64]int64)
	for _, r := range s.replicas {
		goals[&r.programTurns] = r.programTurns.Load() + 2
		goals[&r.dropinTurns] = r.dropinTurns.Load() + 2
	}
	for turns, goal := range goals {
		expect.Eventually(s.t, "turns of each client", func() bool { return turns.Load() >= goal })
	}
}

func (s *movingService) stop() {
	for _, r := range s.replicas {
		r.stop()
	}
}

// serversOf returns the servers in a setting of LOCK_SERVERS.
func (s *movingService) serversOf(setting string) []*servers.Server {
	urls := strings.Split(strings.TrimPrefix(setting, "LOCK_SERVERS="), ",")
	return slices.DeleteFunc(slices.Clone(s.nodes), func(server *servers.Server) bool {
		return !slices.Contains(urls, "redis://"+server.Addr())
	})
}

func (s *movingService) start(setting string) *movingReplica {
	rs, _ := app.DropinOn(s.t, s.serversOf(setting), app.AllReplaced)
	ctx, cancel := context.WithCancel(s.t.Context())
	r := new(movingReplica)
	var clients sync.WaitGroup
	repeat := func(turns *atomic.Int64, turn func() error) {
		for ctx.Err() == nil {
			switch err := turn(); {
			case err == nil:
				turns.Add(1)
			case !errors.Is(err, errNoTurn):
				s.t.Errorf("%s: %v", setting, err)
				return
			}
			time.Sleep(100 * time.Millisecond) // leaves turns for the clients of the other stage
		}
	}
	clients.Go(func() { repeat(&r.programTurns, func() error { return s.runProgram(setting) }) })
	clients.Go(func() { repeat(&r.dropinTurns, func() error { return s.runDropin(ctx, rs) }) })
	clients.Go(func() { s.lead(ctx, rs.Redlatch()) })
	r.stop = sync.OnceFunc(func() {
		cancel()
		clients.Wait()
		// Releases from the time of an outage can still be pending, so Close has the same limit as in the guide.
		closing, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		rs.Redlatch().Close(closing)
	})
	s.t.Cleanup(r.stop)
	return r
}

// errNoTurn means that a client has given up for a harmless reason.
var errNoTurn = errors.New("no turn")

// runProgram runs the guide's program once.
func (s *movingService) runProgram(setting string) error {
	var message strings.Builder
	cmd := exec.CommandContext(s.t.Context(), s.program)
	cmd.Env = []string{setting}
	cmd.Stdout = s.reports.file
	cmd.Stderr = &message
	err := cmd.Run()
	switch {
	case err == nil:
		return nil
	case strings.Contains(message.String(), "the server does not answer"): // Check has given up on a busy machine
		s.t.Log(&message)
		return errNoTurn
	}
	return fmt.Errorf("the guide's program: %w: %s", err, &message)
}

// runDropin takes one turn with the drop-in.
func (s *movingService) runDropin(ctx context.Context, rs *dropin.Redsync) error {
	m := rs.NewMutex(reportLock, endlessTries...)
	switch err := m.LockContext(ctx); {
	case errors.Is(err, context.Canceled):
		return errNoTurn
	case err != nil:
		return err
	}
	s.reports.write("begin 0")
	time.Sleep(20 * time.Millisecond) // the work, during which a second holder would show
	_, extendErr := m.Extend()
	s.reports.write("end")
	_, unlockErr := m.Unlock()
	return errors.Join(extendErr, unlockErr)
}

// lead is a candidate or the leader until the context of its replica ends.
func (s *movingService) lead(replica context.Context, l *redlatch.Locker) {
	err := l.Lead(replica, leaderLock, func(ctx context.Context) error {
		m := redlatch.FromContext(ctx)
		s.leaders.write(fmt.Sprint("begin ", m.Fence()))
		s.leader.Store(m)
		<-ctx.Done()
		if replica.Err() == nil {
			s.t.Errorf("the leader was interrupted: %v", context.Cause(ctx))
		}
		s.leader.Store(nil)
		s.leaders.write("end")
		return nil
	}, app.LongTimeout, redlatch.WithFence())
	if replica.Err() == nil || errors.Is(err, redlatch.ErrLost) {
		s.t.Errorf("Lead: %v", err)
	}
}

// A turnLog is a file to which the holders of one lock append the lines "begin TOKEN" and "end". The order of the lines
// is the order of the events in all processes, so no clock is needed. A holder without a fencing token writes 0.
type turnLog struct{ file *os.File }

func newTurnLog(t *testing.T) turnLog {
	file, err := os.OpenFile(filepath.Join(t.TempDir(), "turns"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	suite.Must(t, err)
	t.Cleanup(func() { file.Close() })
	return turnLog{file}
}

func (l turnLog) write(line string) { fmt.Fprintln(l.file, line) }

// verify checks that no turns overlap, and that the tokens rise.
func (l turnLog) verify(t *testing.T) {
	t.Helper()
	text, err := os.ReadFile(l.file.Name())
	suite.Must(t, err)
	var latest uint64
	for turn := range slices.Chunk(slices.Collect(strings.Lines(string(text))), 2) {
		var token uint64
		if _, err := fmt.Sscanf(strings.Join(turn, ""), "begin %d\nend\n", &token); err != nil {
			t.Fatalf("got the lines %q, want one holder at a time", turn)
		}
		if token != 0 && token <= latest {
			t.Errorf("got the token %d after %d", token, latest)
		}
		latest = max(latest, token)
	}
	if latest == 0 {
		t.Error("got no fencing token")
	}
}
