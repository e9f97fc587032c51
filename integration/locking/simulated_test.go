package locking

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/lab/sim"
	"github.com/redlatch/redlatch/integration/scripts"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// The simulator's server and a real server send the same replies to random commands. The test uses all kinds of
// commands that package protocol sends for a plain lock.
func TestSimulatedServerMatchesRealServer(t *testing.T) {
	compareWithRealServer(t, randomCommand, func(testing.TB) double { return sim.NewServer() })
}

// The simulator's server and a real server send the same replies to readers and writers. No client subscribes.
func TestSimulatedReadersMatchRealServer(t *testing.T) {
	compareWithRealServer(t, readerOrWriterCommand, func(testing.TB) double { return sim.NewServer() })
}

// The simulator's server and a real server send the same replies to acquires that ask who the server is.
func TestSimulatedLooksMatchRealServer(t *testing.T) {
	compareWithRealServer(t, lookingCommand, func(testing.TB) double { return sim.NewServer() })
}

// The server of package scripts and a real server send the same replies to random commands. The test uses all kinds of
// commands that package protocol sends for a plain lock.
func TestScriptsMatchRealServer(t *testing.T) {
	compareWithRealServer(t, randomCommand, func(t testing.TB) double { return scriptServer{scripts.NewServer(t).Node(t).Commander()} })
}

// The simulator's server and a real server offer the same permits to the same clients. No client subscribes.
func TestSimulatedPermitsMatchRealServer(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		real := g.Nodes(t, 1)[0]
		for round := range uint64(100) {
			r := rand.New(rand.NewPCG(1, round))
			admin.Do(t, real, "FLUSHALL")
			double, start := sim.NewServer(), time.Now()
			var commands []string
			for range 15 {
				args := permitCommand(r)
				commands = append(commands, describeCommand(args))
				want, got := describePermits(real.Do(args[0].(string), args[1:]...)), describePermits(double.Do(args...))
				if time.Since(start) > protocol.Reservation/2 {
					break // an offer may have lapsed on only one of the servers
				}
				if got != want {
					t.Fatalf("got the reply %s, want %s as from the real server; the commands:\n%s", got, want, strings.Join(commands, "\n"))
				}
			}
		}
	})
}

// permitCommand returns a random command that acquires or releases a permit, or that uses the permits' wait queue.
func permitCommand(r *rand.Rand) []any {
	const permits = 3
	name, permit := sim.Locks()[0], r.IntN(permits)
	switch r.IntN(6) {
	case 0:
		return scriptCommand("acquire", protocol.PermitKey(name, permit), "holder", longMilliseconds)
	case 1:
		return scriptCommand("release", protocol.PermitKey(name, permit), "holder")
	}
	client := r.IntN(5)
	if r.IntN(4) == 0 {
		return recordedCommand(protocol.Request{
			Op: protocol.Release, Name: protocol.PermitKey(name, permit), Value: "holder", Inbox: "in", HandOver: true,
			Pass: &protocol.Pass{Name: name, Value: fmt.Sprint("client", client), Permits: permits, Permit: permit},
		}, true)
	}
	return recordedCommand(protocol.Request{
		Op: protocol.Check, Name: name, Value: fmt.Sprint("client", client), Inbox: "in", Waited: time.Duration(client-2) * time.Minute,
		Permits: &protocol.PermitRequest{
			Permits: permits, First: permit, Count: r.IntN(permits + 1),
			Collect: r.IntN(2) == 0, Decline: r.IntN(4) == 0, Leave: r.IntN(4) == 0,
		},
	}, true)
}

// describePermits describes a reply of permit.lua without its duration, and with its offers in a fixed order. It passes
// other replies to describeReply.
func describePermits(reply any, err error) string {
	list, _ := reply.([]any)
	if len(list) < 4 {
		return describeReply(reply, err)
	}
	if len(list)%2 == 1 { // the reply of pass.lua
		return fmt.Sprintf("released %d, %s", list[0], describePermits(list[1:], err))
	}
	var offers []string
	for offer := range slices.Chunk(list[4:], 2) {
		offers = append(offers, fmt.Sprintf("%d to %s", offer...))
	}
	slices.Sort(offers)
	return fmt.Sprintf("place %d, %d free, subscribed %d, offers %q", list[0], list[1], list[3], offers)
}

// A double is a fake server that tests use in place of a real one.
type double interface {
	Do(args ...any) (any, error)
	Flush() // deletes the scripts
}

// scriptServer adapts the fake server in package scripts to the interface named double.
type scriptServer struct{ protocol.Commander }

func (s scriptServer) Do(args ...any) (any, error) {
	reply, _, err := s.Commander.Do(context.Background(), time.Minute, args...)
	return reply, err
}

func (s scriptServer) Flush() { s.Do("SCRIPT", "FLUSH") }

// compareWithRealServer sends the same random commands to a real server and to a double, and compares the replies. The
// rounds are short, because a reservation or the deadline of a polling client would lapse on one server before the
// other. Package scripts tests such lapses in virtual time.
func compareWithRealServer(t *testing.T, command func(*rand.Rand) []any, newDouble func(testing.TB) double) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		c := &twoServers{T: t, real: g.Nodes(t, 1)[0], newDouble: newDouble}
		for round := range uint64(50) {
			c.begin()
			r := rand.New(rand.NewPCG(1, round))
			for i := 0; i < 40 && !c.mayHaveLapsed(); i++ {
				args := command(r)
				if c.do(args) == "NOSCRIPT" {
					c.do(withScriptText(args))
				}
			}
		}
	})
}

// twoServers contains a real server and a fake one. Both servers receive the same commands.
type twoServers struct {
	*testing.T
	real      *servers.Server
	newDouble func(testing.TB) double
	double    double
	began     time.Time        // when the servers were last reset
	commands  []string         // the commands sent since then
	fences    [2]map[any]int64 // for each lock, the latest token of the real server and of its double
}

// begin resets both servers by deleting all keys and scripts. It also waits until both servers grant locks to clients
// with a restart guard of a millisecond. Otherwise, the replies to the commands of fencedOrGuardedCommand could differ.
func (c *twoServers) begin() {
	c.Helper()
	c.double, c.commands = c.newDouble(c), nil
	c.fences = [2]map[any]int64{make(map[any]int64), make(map[any]int64)}
	admin.Do(c, c.real, "FLUSHALL")
	name := sim.Locks()[0]
	guarded := recordedCommand(protocol.Request{Op: protocol.Acquire, Name: name, Value: "a", Expiry: time.Minute, Guard: time.Millisecond}, true)
	for _, do := range []func(args []any) (any, error){
		func(args []any) (any, error) { return c.real.Do(args[0].(string), args[1:]...) },
		func(args []any) (any, error) { return c.double.Do(args...) },
	} {
		reply, err := do(guarded)
		for describeReply(reply, err) == guardRefusal {
			reply, err = do(guarded)
		}
		if err == nil {
			_, err = do(scriptCommand("release", name, "a"))
		}
		suite.Must(c.T, err)
	}
	admin.Do(c, c.real, "SCRIPT", "FLUSH")
	c.double.Flush()
	c.began = time.Now()
}

// mayHaveLapsed reports whether the servers may differ by now because of their clocks. Nothing that the commands store
// lasts for a shorter time than a reservation.
func (c *twoServers) mayHaveLapsed() bool { return time.Since(c.began) > protocol.Reservation*2/3 }

// do sends a command to both servers, and checks that the replies are the same unless something may have lapsed. It
// describes the reply of the real server.
func (c *twoServers) do(args []any) string {
	c.Helper()
	c.commands = append(c.commands, describeCommand(args))
	if args[0] == "SCRIPT" {
		c.double.Flush()
		admin.Do(c, c.real, "SCRIPT", args[1:]...)
		return "OK"
	}
	want := describeReply(c.comparableFences(args, 0)(withoutIdentity(c.real.Do(args[0].(string), args[1:]...))))
	got := describeReply(c.comparableFences(args, 1)(withoutIdentity(c.double.Do(args...))))
	if got != want && !c.mayHaveLapsed() {
		c.Fatalf("got the reply %s from the double, want %s as from the real server; the commands:\n%s", got, want, strings.Join(c.commands, "\n"))
	}
	return want
}

// identity matches the last element of a reply of look.lua, for a server that the client has not listed.
var identity = regexp.MustCompile(`^\w+ \w+ \w+ standalone \d+ \d+ 0( unfed)?$`)

// withoutIdentity replaces the identity in a reply by a text that is the same for all servers.
func withoutIdentity(reply any, err error) (any, error) {
	all, _ := reply.([]any)
	if len(all) == 0 || !identity.MatchString(fmt.Sprintf("%s", all[len(all)-1])) {
		return reply, err
	}
	return append(all[:len(all)-1], "an identity"), err
}

// comparableFences returns a function that rewrites the fencing token in a reply, so that the replies of the two
// servers can be compared. The servers derive most tokens from their clocks, so the tokens of the two servers differ.
// The function replaces such a token by a text. The text says whether the token is the first token for its lock, and
// whether it is greater than the previous token. Tokens above highFence do not depend on a clock, and stay unchanged.
func (c *twoServers) comparableFences(args []any, server int) func(any, error) (any, error) {
	return func(reply any, err error) (any, error) {
		all, _ := reply.([]any)
		if err != nil || !isVoteScript(args[1]) || len(all) == 0 {
			return reply, err
		}
		fence, _ := all[len(all)-1].(int64)
		last, found := c.fences[server][args[3]]
		if fence == 0 || fence > highFence {
			return reply, nil
		}
		c.fences[server][args[3]] = fence
		all[len(all)-1] = fmt.Sprintf("first token: %v, greater than the last one: %v", !found, fence > last)
		return all, nil
	}
}

// highFence is greater than any fencing token that a server derives from its clock.
const highFence = 4_000_000_000_000_000

func isVoteScript(script any) bool {
	for _, name := range []string{"vote+acquire", "vote+wait"} {
		if s := protocol.Scripts()[name]; script == s.Text || script == s.Hash {
			return true
		}
	}
	return false
}

var values = []string{"a", "b", "c"}

// longMilliseconds is the time to live of keys. It is so long that no key expires during the test.
const longMilliseconds = int64(3_600_000)

// scriptCommand returns the command that runs a script. The command contains the text of the script, so it works even
// if the server has not loaded the script.
func scriptCommand(name string, args ...any) []any {
	return append([]any{"EVAL", protocol.Scripts()[name].Text, int64(1)}, args...)
}

// randomCommand returns a random command that package protocol can send, or a command that deletes the server's scripts.
// The keys that the commands set do not expire during the test.
func randomCommand(r *rand.Rand) []any {
	name, value := sim.Locks()[r.IntN(2)], values[r.IntN(len(values))]
	ms := longMilliseconds
	script := func(name string, args ...any) []any {
		all := scriptCommand(name, args...)
		if r.IntN(4) != 0 {
			all[0], all[1] = "EVALSHA", protocol.Scripts()[name].Hash
		}
		return all
	}
	if r.IntN(3) == 0 {
		return fencedOrGuardedCommand(r, name, value)
	}
	switch r.IntN(20) {
	case 0:
		return []any{"SCRIPT", "FLUSH"}
	case 1:
		return []any{"SET", name, value, "NX", "PX", ms}
	case 2:
		return script("acquire", name, value, ms)
	case 3, 4:
		return script("extend", name, value, ms)
	case 5, 6:
		return script("release", name, value)
	case 7:
		return script("check", name, value)
	}
	s, args, _ := queueRequest(r, name, value).QueueScript()
	if r.IntN(4) == 0 {
		return append([]any{"EVAL", s.Text, int64(2)}, args...)
	}
	return append([]any{"EVALSHA", s.Hash, int64(2)}, args...)
}

// readerOrWriterCommand returns a random command of a reader, or of a writer of the same lock. The readers' expiries differ,
// so the replies show which reader determines the marker's time to live.
func readerOrWriterCommand(r *rand.Rand) []any {
	req := queueRequest(r, sim.Locks()[0], "writer")
	req.RetainAs = ""
	if r.IntN(4) == 0 {
		return recordedCommand(req, false)
	}
	req.AsReader, req.Value = true, values[r.IntN(len(values))]+protocol.ReaderSuffix
	req.Expiry *= time.Duration(1 + r.IntN(3))
	if r.IntN(2) == 0 {
		req.Op = []protocol.Op{protocol.Acquire, protocol.Extend, protocol.Check, protocol.Release}[r.IntN(4)]
		req.Wait, req.Listens, req.Again, req.HandOver = false, false, false, false
	}
	req.Guard = []time.Duration{0, 0, time.Millisecond, 1000 * time.Hour}[r.IntN(4)]
	return recordedCommand(req, false)
}

// lookingCommand returns a random release, or an acquire that runs either on any server or on none.
func lookingCommand(r *rand.Rand) []any {
	req := queueRequest(r, sim.Locks()[r.IntN(2)], values[r.IntN(len(values))])
	if req.Op == protocol.Release {
		req.RetainAs = ""
		return recordedCommand(req, false)
	}
	if r.IntN(2) == 0 {
		req = protocol.Request{Op: protocol.Acquire, Name: req.Name, Value: req.Value, Expiry: req.Expiry, Explain: r.IntN(2) == 0}
	}
	req.Look = []string{protocol.AnyServer, protocol.AnyServer, "- another"}[r.IntN(3)]
	return recordedCommand(req, false)
}

// fencedOrGuardedCommand returns a random command with a fencing token or the restart guard.
func fencedOrGuardedCommand(r *rand.Rand, name, value string) []any {
	req := queueRequest(r, name, value)
	if req.Op == protocol.Release || r.IntN(2) == 0 {
		req = protocol.Request{Op: protocol.Acquire, Name: name, Value: value, Expiry: req.Expiry}
	}
	switch r.IntN(4) {
	case 0:
		req.Op, req.Wait, req.Fence = protocol.Extend, false, 1
	case 1:
		req.Guard, req.Fenced = []time.Duration{time.Millisecond, 1000 * time.Hour}[r.IntN(2)], r.IntN(2) == 0
	default:
		req.Fenced = true
	}
	if r.IntN(20) == 0 {
		req.Fence = highFence + uint64(r.IntN(5))
	}
	return recordedCommand(req, r.IntN(4) == 0)
}

// recordedCommand returns the command that package protocol sends for a request. If text is true, the command contains the
// text of the script instead of its hash.
func recordedCommand(req protocol.Request, text bool) []any {
	var sent recorder
	if _, err := protocol.NewRedis(&sent).Ask(context.Background(), req); !errors.Is(err, errRecorded) {
		panic(err)
	}
	if text {
		return withScriptText(sent.args)
	}
	return sent.args
}

// withScriptText replaces the hash of a script in a command by its text. It returns other commands unchanged.
func withScriptText(args []any) []any {
	for _, s := range protocol.Scripts() {
		if s.Hash == args[1] {
			return append([]any{"EVAL", s.Text}, args[2:]...)
		}
	}
	return args
}

// A recorder is a client that sends nothing. It stores the command that it receives, and returns errRecorded.
type recorder struct{ args []any }

var errRecorded = errors.New("recorded")

func (r *recorder) Do(_ context.Context, _ time.Duration, args ...any) (any, bool, error) {
	r.args = slices.Clone(args)
	return nil, false, errRecorded
}

func (r *recorder) Idle() int { return 0 }

// queueRequest returns a random request that uses the wait queue. No client subscribes to notifications. The waiting
// times of the clients differ by minutes, so that small timing differences cannot make the two servers order the
// clients differently.
func queueRequest(r *rand.Rand, name, value string) protocol.Request {
	randomBool := func() bool { return r.IntN(2) == 0 }
	inboxes := []string{"", "in", "another"}
	req := protocol.Request{
		Op: protocol.Acquire, Name: name, Value: value, Expiry: time.Duration(longMilliseconds) * time.Millisecond,
		Wait: true, Waited: time.Duration(r.IntN(1_000_000)-500_000) * time.Minute,
		Again: randomBool(), Inbox: inboxes[r.IntN(3)], ReportNext: randomBool(), PollsWithin: time.Duration(r.IntN(2)) * time.Second,
	}
	req.Listens = req.Inbox != "" && randomBool()
	if r.IntN(5) < 2 {
		req.Op, req.HandOver = protocol.Release, randomBool() || !req.Again
		if randomBool() {
			req.Next = inboxes[max(0, r.IntN(5)-2)] + " " + values[r.IntN(len(values))]
		}
		if r.IntN(4) == 0 {
			req.RetainAs, req.RetainUntil = values[r.IntN(len(values))], time.Now().Add(req.Expiry)
			req.PrepareRetain()
		}
	}
	return req
}

// guardRefusal describes the refusal of the restart guard without its time, which differs between servers.
const guardRefusal = "a refusal of the restart guard"

// describeReply describes a reply. It rounds a time to live to minutes, leaves out the content of nested lists, and
// shortens an error to its first word.
func describeReply(reply any, err error) string {
	var refusal *pool.ServerError
	var real redis.Error
	switch {
	case errors.As(err, &refusal):
		return strings.Fields(refusal.Message)[0]
	case errors.As(err, &real):
		return strings.Fields(string(real))[0]
	case err != nil:
		return err.Error()
	case strings.HasPrefix(fmt.Sprintf("%s", reply), "QUARANTINE "):
		return guardRefusal
	}
	switch reply := reply.(type) {
	case []byte:
		return string(reply)
	case []any:
		var all []string
		for i, element := range reply {
			switch ms, isNumber := element.(int64); {
			case isNumber && i == 1:
				all = append(all, fmt.Sprint((ms+30_000)/60_000, " min"))
			case element == nil:
				all = append(all, "nil")
			case isNumber:
				all = append(all, fmt.Sprint(ms))
			default:
				switch element := element.(type) {
				case []byte:
					all = append(all, fmt.Sprintf("%q", element))
				case string:
					all = append(all, fmt.Sprintf("%q", element))
				default:
					all = append(all, "an entry")
				}
			}
		}
		return strings.Join(all, ", ")
	}
	return fmt.Sprint(reply)
}

// describeCommand describes a command, with the names of scripts instead of their texts and hashes.
func describeCommand(args []any) string {
	var words []string
	for _, arg := range args {
		word := fmt.Sprint(arg)
		for name, script := range protocol.Scripts() {
			if word == script.Text || word == script.Hash {
				word = name
			}
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}
