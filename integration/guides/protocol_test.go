package guides

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
)

// docs/design.md lists the commands that a server receives while two clients acquire a lock in turn. The test
// compares this list with the commands that a real server receives.
func TestCommandsInGuide(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest[:1], func(t *testing.T, g *servers.Group) {
		text, err := os.ReadFile("../../docs/design.md")
		if err != nil {
			t.Fatal(err)
		}
		shown := regexp.MustCompile("(?s)```text\n(A: .*?)```").FindStringSubmatch(string(text))
		if shown == nil {
			t.Fatal("docs/design.md does not show the commands")
		}
		if got := receivedCommands(t, g.Nodes(t, 1)[0]); got != shown[1] {
			t.Errorf("the server receives\n%s\nand docs/design.md shows\n%s", got, shown[1])
		}
	})
}

// receivedCommands returns the commands that the server receives, and the commands that its scripts run. Each command
// is on a separate line.
func receivedCommands(t *testing.T, s *servers.Server) string {
	a, b := app.Locker(t, []*servers.Server{s}).NewMutex("report", app.LongTimeout), app.Locker(t, []*servers.Server{s}).NewMutex("report", app.LongTimeout)
	waits := func(m *redlatch.Mutex) chan error {
		done := make(chan error, 1)
		go func() { done <- m.Lock(suite.Context(t)) }()
		expect.Eventually(t, "the server can notify the client in the queue", func() bool {
			queue, err := redis.Strings(admin.Do(t, s, "ZRANGE", "report:redlatch:{report}:queue", 0, -1), nil)
			return err == nil && len(queue) == 1 && strings.HasPrefix(queue[0], "redlatch-") // a Pub/Sub channel name
		})
		return done
	}
	turns := func() {
		app.Lock(t, a)
		waiting := waits(b)
		app.Unlock(t, a)
		if err := <-waiting; err != nil {
			t.Fatal(err)
		}
		app.Unlock(t, b)
	}
	turns() // opens connections, loads scripts and subscribes

	conn, err := redis.Dial("tcp", s.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Do("MONITOR"); err != nil {
		t.Fatal(err)
	}
	turns()
	admin.Do(t, s, "ECHO", "over")

	names := []string{a.Value(), "A", b.Value(), "B", `"`, ""}
	for name, script := range protocol.Scripts() {
		names = append(names, script.Hash, name+".lua")
	}
	inbox, times := regexp.MustCompile(`redlatch-\w{26}`), regexp.MustCompile(`\b\d+( 90000 queue)|\b\d{16}\b`)
	var all strings.Builder
	for {
		line, err := redis.String(conn.Receive())
		if err != nil {
			t.Fatal(err)
		}
		_, line, _ = strings.Cut(line, "[0 ")
		from, command, _ := strings.Cut(line, "] ")
		sender := "A: "
		switch {
		case strings.Contains(command, `"over"`):
			return withoutPolls(memoryReading.ReplaceAllString(all.String(), ""))
		case from != "lua" && strings.Contains(command, `"ZRANGE"`): // sent by this test
			continue
		case from == "lua":
			sender = "       "
		case strings.Contains(command, b.Value()):
			sender = "B: "
		}
		command = inbox.ReplaceAllString(strings.NewReplacer(names...).Replace(command), "inbox")
		command = clearedServer.ReplaceAllString(command, " ID")
		fmt.Fprintln(&all, strings.TrimRight(sender+times.ReplaceAllString(command, "…$1"), " "))
	}
}

var (
	// polls matches the further requests of the waiting client, with their commands, and captures the release that follows.
	polls = regexp.MustCompile(`(?m)(?:^B: .* again.*\n(?: .*\n)*)+(A: )`)

	// clearedServer matches the last argument of an acquire, after any empty ones.
	clearedServer = regexp.MustCompile(` +- [0-9a-f]{10}( [0-9a-f]{10}=\?)?$`)

	// memoryReading matches what an acquire adds every few seconds.
	memoryReading = regexp.MustCompile(`(?m)^ +INFO memory\n`)

	announcement = regexp.MustCompile(` within \d+`)
)

// withoutPolls removes what a client sends only if it has waited for a quarter of a second, as it can on a busy machine.
func withoutPolls(commands string) string {
	return announcement.ReplaceAllString(polls.ReplaceAllString(commands, "$1"), "")
}
