package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// A service follows docs/redlock.md from one server to three and back, with the program, the lists and the commands of
// that page. At the far end, the first server dies. No two clients hold a lock at the same time, no holder loses its
// lock, and the fencing tokens rise.
func TestMoveInGuide(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest[1:], []int{3}, func(t *testing.T, nodes []*servers.Server) {
		there := moveInGuide(t, "Steps", "", nodes)
		back := moveInGuide(t, "Going back", "", nodes)
		s := newMovingService(t, nodes)
		s.rollOut(back.lastList)
		s.retain(nodes[:1])

		s.follow(there)
		s.retain(nodes)
		s.kill(nodes[0], nodes) // which leaves the retained lock on the other two
		s.wantRetained(nodes)
		suite.Must(t, nodes[0].Start())
		s.follow(back)

		s.stop()
		s.reports.verify(t)
		s.leaders.verify(t)
	})
}

// A guidedMove contains the four steps of one direction, with the addresses of the test's servers.
type guidedMove struct {
	middleCheck, middleList string
	lastCheck, lastList     string
}

// moveInGuide reads the steps under the given heading of docs/redlock.md. For the condition, see commandsInGuide.
func moveInGuide(t *testing.T, heading, condition string, nodes []*servers.Server) guidedMove {
	steps := commandsInGuide(t, heading, condition, nodes)
	if len(steps) != 4 {
		t.Fatalf("%q has %d steps, want 4", heading, len(steps))
	}
	return guidedMove{middleCheck: steps[0], middleList: steps[1], lastCheck: steps[2], lastList: steps[3]}
}

// commandsInGuide returns the shell commands under the given heading of docs/redlock.md, with the addresses of the nodes for
// a, b, c and d. It leaves out a command that has another comment than the condition.
func commandsInGuide(t *testing.T, heading, condition string, nodes []*servers.Server) (commands []string) {
	page, err := os.ReadFile("../../docs/redlock.md")
	suite.Must(t, err)
	_, section, _ := strings.Cut(string(page), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	for i, node := range nodes {
		section = regexp.MustCompile(fmt.Sprintf(`redis://%c\b`, 'a'+i)).ReplaceAllString(section, "redis://"+node.Addr())
	}
	if unknown := regexp.MustCompile(`redis://[a-z]\w*`).FindString(section); unknown != "" {
		t.Fatalf("%q names the unknown server %s", heading, unknown)
	}
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)\n *```").FindAllStringSubmatch(section, -1) {
		for line := range strings.Lines(block[1]) {
			command, comment, conditional := strings.Cut(line, " # ")
			if !conditional || strings.TrimSpace(comment) == condition {
				commands = append(commands, strings.TrimSpace(command))
			}
		}
	}
	return commands
}

// follow takes the steps of a move. The retained lock must be missing from a quorum of the last stage.
func (s *movingService) follow(move guidedMove) {
	s.repeatUntil(move.middleCheck, 0, "")
	s.rollOut(move.middleList)
	time.Sleep(time.Second) // the guide's condition for fencing tokens
	s.wantRetained(s.serversOf(move.middleList))

	s.expire("{redlatch}:configurations") // three minutes pass
	s.repeatUntil(move.lastCheck, 1, retainedLock)
	s.expire(retainedLock) // the time that the check has named passes
	s.repeatUntil(move.lastCheck, 0, "")
	s.rollOut(move.lastList)
}

// repeatUntil runs a command of the guide until it has the given exit status, and prints the given text. On a busy
// machine, a check can also fail because a server is slow.
func (s *movingService) repeatUntil(command string, status int, text string) {
	dir, err := buildCommand()
	suite.Must(s.t, err)
	expect.Eventually(s.t, "another result of "+command, func() bool {
		cmd := exec.Command("sh", "-c", command)
		cmd.Env = []string{"PATH=" + dir}
		out, _ := cmd.CombinedOutput()
		got := cmd.ProcessState.ExitCode()
		if got == status && strings.Contains(string(out), text) {
			return true
		}
		if got != 1 && got != status {
			s.t.Fatalf("%s: got status %d, want %d:\n%s", command, got, status, out)
		}
		s.t.Logf("%s:\n%s", command, out)
		time.Sleep(time.Second) // limits the processes and the log while the check keeps failing
		return false
	})
}

// expire lets a key expire now on all servers.
func (s *movingService) expire(key string) {
	for _, server := range s.nodes {
		admin.Do(s.t, server, "PEXPIRE", key, 0)
	}
}

// retain runs a job whose lock stays on the given servers after its client has gone.
func (s *movingService) retain(nodes []*servers.Server) {
	l := app.Locker(s.t, nodes).With(app.LongTimeout)
	suite.Must(s.t, l.Do(suite.Context(s.t), retainedLock, func(ctx context.Context) error {
		expect.Held(s.t, nodes, retainedLock, redlatch.FromContext(ctx).Value())
		return nil
	}, redlatch.WithMinHold(12*time.Hour)))
	suite.Must(s.t, l.Close(suite.Context(s.t)))
}

// wantRetained checks that a client of the given servers cannot repeat the job.
func (s *movingService) wantRetained(nodes []*servers.Server) {
	err := app.Locker(s.t, nodes).NewMutex(retainedLock, app.LongTimeout).TryLock(suite.Context(s.t))
	if !errors.Is(err, redlatch.ErrTaken) {
		s.t.Errorf("the retained lock on %d servers: got %v, want ErrTaken", len(nodes), err)
	}
}

// kill kills one of the servers of the current stage while each lock is held. It returns when the clients have taken further
// turns.
func (s *movingService) kill(server *servers.Server, stage []*servers.Server) {
	t := s.t
	rs, _ := app.DropinOn(t, stage, app.AllReplaced)
	report := rs.NewMutex(reportLock, endlessTries...)
	suite.Must(t, report.LockContext(suite.Context(t)))
	s.reports.write("begin 0")
	expect.Eventually(t, "a leader", func() bool { return s.leader.Load() != nil })
	leader := s.leader.Load()
	expect.Eventually(t, "all keys of both locks", func() bool { // the guide promises nothing for a lock that lacks its third key
		_, err := report.Extend()
		suite.Must(t, err)
		app.Extend(t, leader)
		return s.allHave(stage, reportLock, report.Value()) && s.allHave(stage, leaderLock, leader.Value())
	})

	suite.Must(t, server.Kill())
	app.Extend(t, leader)
	_, err := report.Extend()
	suite.Must(t, err)
	s.reports.write("end")
	_, err = report.Unlock()
	suite.Must(t, err)
	s.awaitTurns()
}

// allHave reports whether each server has the key of a holder. A reservation has the same value, but expires within a second.
func (s *movingService) allHave(nodes []*servers.Server, name, value string) bool {
	const script = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PTTL', KEYS[1]) > 1000 and 1 or 0"
	for _, server := range nodes {
		if fmt.Sprint(admin.Do(s.t, server, "EVAL", script, 1, name, value)) != "1" {
			return false
		}
	}
	return true
}

// buildProgramInGuide returns the executable of the guide's program. TestCodeInGuides compares its source with the page.
func buildProgramInGuide(t *testing.T) string {
	program := filepath.Join(t.TempDir(), "redlock")
	if out, err := exec.Command("go", "build", "-o", program, "../recipes/redlock").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}
