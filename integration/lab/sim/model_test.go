package sim

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/model"
	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// In each of these scenarios, one assumption of the protocol is false, and the model finds events that violate a
// guarantee of the lock. The same events must make the real code violate the same guarantee.
func TestAssumptionsOfTheModel(t *testing.T) {
	for _, sc := range model.Selected(model.Assumptions) {
		t.Run(sc.Name, func(t *testing.T) {
			if broken := replayEvents(t, sc.World, findEvents(t, &sc)); broken != sc.Broken {
				t.Errorf("got %q, want %q", broken, sc.Broken)
			}
		})
	}
}

// For each deliberate error in model.Errors, the model finds events that violate a guarantee of the lock. The real code
// does not have these errors, so the same events must cause no violation.
func TestErrorsOfTheModel(t *testing.T) {
	for _, sc := range model.Selected(model.Errors) {
		t.Run(sc.Name, func(t *testing.T) {
			events := findEvents(t, &sc)
			if sc.ReleasesWhileWaiting {
				return // the real code does this only if several clients wait: see TestRevivedKeyIsNotAVote
			}
			if broken := replayEvents(t, sc.World, events); broken != "" {
				t.Error(broken)
			}
		})
	}
}

const (
	modelExpiry  = 10 * time.Second
	modelTick    = modelExpiry/2 + 10*time.Millisecond // more than half, so that a key has expired after two ticks
	modelMinHold = 3 * modelTick
)

// findEvents searches the model for the events that violate the guarantee sc.Broken.
func findEvents(t *testing.T, sc *model.Scenario) []model.Event {
	result := sc.Search()
	fmt.Fprintln(t.Output(), result)
	if result.Broken != sc.Broken {
		t.Fatalf("got %q in the model, want %q", result.Broken, sc.Broken)
	}
	return result.Events
}

// replayEvents plays events of the model with the real code, in virtual time. It returns the guarantee that the real code
// violates, or an empty string.
func replayEvents(t *testing.T, w model.World, events []model.Event) (broken string) {
	synctest.Test(t, func(t *testing.T) {
		s := newModelReplay(w)
		for i, e := range events {
			play := eventFunctions[e.Rule]
			if play == nil {
				t.Fatalf("eventFunctions has no function for this event: %s", e)
			}
			play(s, e)
			time.Sleep(10 * time.Microsecond) // fencing tokens follow the clock, so it must advance between events
			synctest.Wait()
			s.checkKeys()
			t.Logf("%2d  %s %v", i+1, e, s.replies)
			s.replies = nil
		}
		s.end()
		broken = s.broken
	})
	return broken
}

// A modelReplay plays the events of a model with clients that run the real code. It holds back most commands until an
// event of the model says that the node receives them.
type modelReplay struct {
	model.World
	start   time.Time
	clients []*modelClient
	fence   uint64   // the greatest fencing token of all holders so far
	broken  string   // the guarantee of the lock that was violated, or empty
	replies []string // the replies to the commands of the latest event

	mu         sync.Mutex // guards the fields below
	servers    []*server
	oldMasters [3]*server
	promotedAt [3]time.Duration
	commands   []*command
	late       []lateReply // see withhold
	immediate  bool        // every command is delivered at once
}

// A modelClient is a client that runs the real code in a modelReplay.
type modelClient struct {
	machine.Real
	clocksBehind atomic.Int64 // by how many nanoseconds the client's clocks are behind
	sameBytes    bool         // the random numbers are broken, so that all clients have the same value
	locker       *redlatch.Locker
	cancel       context.CancelFunc
	held         modelLock // nil until the client has acquired the lock
	acquired     time.Time
	released     bool
	releasing    atomic.Bool // Release has not returned
	revived      bool        // Extend has succeeded after the release
	retained     time.Time   // until when WithMinHold keeps the lock after Release
}

// A command is a Redis command in transit from a client to a node.
type command struct {
	client, node int
	args         []any
	result       chan result
}

// A connection sends the commands of a client to a node.
type connection struct {
	*modelReplay
	client, node int
}

func newModelReplay(w model.World) *modelReplay {
	s := &modelReplay{World: w, start: time.Now()}
	for i := range 3 {
		spec := nodeSpec{rate: 1, clock: 2 * time.Hour, guardAge: time.Hour}
		if w.MovesFast && i > 0 {
			spec.clock += time.Minute
		}
		n := &server{
			spec: spec, keyGone: func(key, time.Duration) {}, tokenByClock: func(int, clockToken) {},
			subscribers: func(string) int { return 0 }, publish: func(string, string, time.Duration) int { return 0 },
		}
		n.firstStart()
		for script := range n.incarnation.scripts {
			n.incarnation.scripts[script] = true
		}
		s.servers = append(s.servers, n)
	}
	for range w.Clients {
		s.clients = append(s.clients, &modelClient{sameBytes: w.SameValue})
	}
	return s
}

func (s *modelReplay) now() time.Duration { return time.Since(s.start) }

// Now implements [machine.Machine].
func (c *modelClient) Now() time.Time { return time.Now().Add(-time.Duration(c.clocksBehind.Load())) }

// Left implements [machine.Machine].
func (c *modelClient) Left(t time.Time) time.Duration { return t.Sub(c.Now()) }

// Bytes implements [machine.Machine].
func (c *modelClient) Bytes() owner.Bytes {
	if c.sameBytes {
		return owner.Bytes{}
	}
	return owner.NewBytes()
}

// Do implements [protocol.Commander].
func (m *connection) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	c := &command{m.client, m.node, args, make(chan result, 1)}
	m.mu.Lock()
	m.commands = append(m.commands, c)
	if m.immediate || !slices.Contains(slices.Concat(acquires, extends, retains, releases), c.script()) {
		m.deliver(c)
	}
	m.mu.Unlock()
	if scope.IsAwaited(ctx) {
		ctx = context.WithoutCancel(ctx)
	}
	var late <-chan time.Time
	if timeout > 0 {
		late = time.After(timeout)
	}
	select {
	case r := <-c.result:
		return r.reply, false, r.err
	case <-late:
		return nil, false, protocol.NoAnswer(timeout)
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
}

// Idle implements [protocol.Commander].
func (m *connection) Idle() int { return 0 }

// The commands and scripts with which a client acquires, extends, retains and releases a lock. The events of the model
// determine when a node receives them. All other scripts are delivered at once.
var (
	acquires = []string{"SET", "acquire", "wait", "claim", "vote+acquire", "vote+wait"}
	extends  = []string{"extend", "raise+extend"}
	retains  = []string{"retain"}
	releases = []string{"release", "handover"}
)

// script returns the name of the script that the command runs. If it runs no script, the result is the name of the
// command.
func (c *command) script() string {
	if script := scriptOf(c.args); script >= 0 {
		return scriptNames[script]
	}
	return c.args[0].(string)
}

// deliver runs a command on its node, and returns the reply. The caller holds mu.
func (s *modelReplay) deliver(c *command) result {
	s.commands = slices.DeleteFunc(s.commands, func(other *command) bool { return other == c })
	reply, err := s.servers[c.node].do(s.now(), c.args)
	if !s.withhold(c, result{reply, err}) {
		c.reply(result{reply, err})
	}
	return result{reply, err}
}

// deliverAndLog is like deliver, and adds the reply to the log of the current event. The caller holds mu.
func (s *modelReplay) deliverAndLog(c *command) {
	s.replies = append(s.replies, fmt.Sprintf("%s: %v", c.script(), s.deliver(c)))
}

// reply sends a result to the client, unless the client already has one.
func (c *command) reply(r result) {
	select {
	case c.result <- r:
	default:
	}
}

// receive returns a function that plays an event in which a node receives commands of a client. The function delivers
// the commands that run one of the given scripts. If there are none, the client might still be waiting for replies to
// earlier commands. The function then fails the earlier commands with pool.ErrClosed and looks again. The failed
// commands can still reach the node later.
func receive(scripts []string) func(*modelReplay, model.Event) {
	return func(s *modelReplay, e model.Event) {
		for losses := 0; losses < 4 && !s.deliverAll(e, scripts); losses++ {
			s.mu.Lock()
			for _, c := range s.commands {
				if c.client == e.Client && c.node == e.Node {
					c.reply(result{err: pool.ErrClosed})
				}
			}
			s.mu.Unlock()
			synctest.Wait()
		}
	}
}

// deliverAll delivers commands from the client of e to the node of e, if they run one of the given scripts. It reports
// whether it has delivered any command.
func (s *modelReplay) deliverAll(e model.Event, scripts []string) (delivered bool) {
	for {
		s.mu.Lock()
		i := slices.IndexFunc(s.commands, func(c *command) bool {
			return c.client == e.Client && c.node == e.Node && slices.Contains(scripts, c.script())
		})
		if i >= 0 {
			s.deliverAndLog(s.commands[i])
		}
		s.mu.Unlock()
		if i < 0 {
			return delivered
		}
		delivered = true
		synctest.Wait() // the client may send another command
	}
}

// eventFunctions contains a function for each event of the model. The function plays the event with the real code.
var eventFunctions = map[string]func(*modelReplay, model.Event){
	"half of the expiry passes":    func(*modelReplay, model.Event) { time.Sleep(modelTick) },
	"a third of the expiry passes": func(*modelReplay, model.Event) { time.Sleep(patientTick) },

	"{client} uses {configuration}":                                     doNothing, // see ask
	"{client} asks the nodes for the lock":                              (*modelReplay).ask,
	"{client} HOLDS the lock":                                           (*modelReplay).checkHolder,
	"{client} BEGINS its work after the start delay":                    (*modelReplay).checkHolder,
	"{client} asks the nodes to extend the lock":                        (*modelReplay).extend,
	"{client} has extended the lock":                                    func(s *modelReplay, e model.Event) { s.answer(e, extends) },
	"{client} finishes its work, and asks the nodes to retain the lock": (*modelReplay).release,
	"{client} has RETAINED the lock":                                    doNothing,
	"{client} unlocks":                                                  (*modelReplay).release,
	"{client} gives up":                                                 (*modelReplay).giveUp,

	"{node} grants the lock to {client}":                                          (*modelReplay).grant,
	"{client} takes the fencing token of {node}, and sends it to the other nodes": doNothing, // needs no trigger
	"{node} extends the lock of {client}":                                         receive(extends),
	"{node} lacks the key of {client}, which sets it again":                       receive(slices.Concat(extends, acquires)),
	"{node} retains the lock for {client}":                                        receive(retains),
	"{node} receives the release of {client}":                                     (*modelReplay).receiveRelease,
	"{node} receives the release of its key, and reserves the lock for {client}":  (*modelReplay).handOver,

	"the replica of {node} is promoted, and the old master still serves":                            (*modelReplay).promoteReplica,
	"the replica of {node} is promoted with a new key of {client}, and the old master still serves": (*modelReplay).promoteReplica,
	"the old master of {node} grants the lock to {client}":                                          onOldMaster(receive(acquires)),
	"the old master of {node} extends the lock of {client}":                                         onOldMaster(receive(extends)),
	"the old master of {node} refuses to extend the lock of {client}":                               onOldMaster((*modelReplay).refuseExtension),
	"the old master of {node} receives the release of {client}":                                     onOldMaster((*modelReplay).receiveRelease),
	"the old master of {node} receives the release of its key, and reserves the lock for {client}":  onOldMaster((*modelReplay).handOver),

	"the last call of {client} returns":                (*modelReplay).returnFromCall,
	"the Redis client returns the release of {client}": (*modelReplay).returnRelease,
	"{node} receives a late release of {client}":       (*modelReplay).releaseLate,

	"{node} restarts without its data":                         (*modelReplay).restartWithoutData,
	"{node} loses its data without a restart":                  (*modelReplay).loseData,
	"the clock of {node} is set forward by half of the expiry": func(s *modelReplay, e model.Event) { s.servers[e.Node].offset += modelTick },
	"both clocks of {client} stop for half of the expiry":      func(s *modelReplay, e model.Event) { s.client(e).clocksBehind.Add(int64(modelTick)) },
}

func doNothing(*modelReplay, model.Event) {}

func (s *modelReplay) client(e model.Event) *modelClient { return s.clients[e.Client-1] }

func (s *modelReplay) ask(e model.Event) {
	c := s.client(e)
	if c.locker != nil {
		return // an earlier call of Hold still asks the nodes for the lock
	}
	if s.valueInUse(e) {
		return
	}
	var groups [2][]pool.Pool
	nodes := make(map[rune]pool.Pool)
	for i, group := range e.Configuration {
		for _, name := range group {
			if nodes[name] == nil {
				nodes[name] = modelPool{protocol.NewRedis(&connection{s, e.Client, int(name - 'a')}), s.Thirds}
			}
			groups[i] = append(groups[i], nodes[name])
		}
	}
	c.locker = redlatch.New(groups[0]...)
	if groups[1] != nil {
		c.locker = redlatch.NewJoint(groups[0], groups[1])
	}
	// The expiry and the WithMinHold duration must not be longer than the client's restart guard.
	expiry, guard, retains := modelExpiry, time.Duration(s.Guards[e.Client-1])*modelTick, s.Retains
	if guard > 0 {
		expiry, retains = min(expiry, guard), retains && guard >= modelMinHold
	}
	delay := time.Duration(s.Delays[e.Client-1]) * modelTick
	limit := expiry
	if s.Thirds {
		expiry, limit = patientExpiry, 0
		delay = time.Duration(s.Delays[e.Client-1]) * patientTick
		defer s.awaitSecondCopy(e)
	}
	options := []redlatch.Option{
		redlatch.WithExpiry(expiry), redlatch.WithNodeTimeout(limit), redlatch.WithRestartGuard(guard), redlatch.WithStartDelay(delay),
		func(m private.Mutex) { m.Terms().Machine = c },
	}
	if retains {
		options = append(options, redlatch.WithMinHold(s.minHold()))
	}
	if s.Tokens > 0 {
		options = append(options, redlatch.WithFence())
	}
	var ctx context.Context
	ctx, c.cancel = context.WithCancel(context.Background())
	if recurs := s.ValueRecurs && e.Client < 3; recurs || s.SetNXOnExtend {
		go c.lockWithDropIn(ctx, append(options, s.dropIn(recurs)))
	} else {
		go c.hold(ctx, options)
	}
}

// checkHolder sets s.broken if the client of e has acquired the lock in violation of one of the lock's guarantees.
func (s *modelReplay) checkHolder(e model.Event) {
	s.answer(e, acquires)
	c := s.client(e)
	if c.held == nil {
		return
	}
	for _, other := range s.clients {
		switch {
		case other == c || other.held == nil:
		case other.revived, !other.released && (s.IgnoresUntil || other.held.valid()):
			s.broken = model.TwoHolders
		case time.Now().Before(other.retained):
			s.broken = model.NotRetained
		}
	}
	fence := c.held.Fence()
	if s.Tokens > 0 && fence <= s.fence {
		s.broken = model.TokenFalls
	}
	s.fence = fence
	c.acquired = time.Now()
}

func (s *modelReplay) extend(e model.Event) {
	c := s.client(e)
	if c.held == nil {
		return
	}
	go func() {
		if err := c.held.extend(); err == nil && c.released {
			c.revived = true
		}
	}()
}

func (s *modelReplay) release(e model.Event) {
	c := s.client(e)
	if c.held == nil {
		return
	}
	c.released = true
	c.releasing.Store(true)
	go func() {
		defer c.releasing.Store(false)
		if err := c.held.Release(); err == nil && s.Retains {
			c.retained = c.acquired.Add(s.minHold())
		}
	}()
}

func (s *modelReplay) restartWithoutData(e model.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.servers[e.Node]
	n.restart(s.now(), false, false)
	n.loseData(s.now(), snapshot{}, true)
	if s.ClocksDiffer {
		n.offset -= time.Minute
	}
	n.guardTimeLeft(s.now(), 1) // start the restart guard's waiting time, as a request from another client would
}

func (s *modelReplay) loseData(e model.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.servers[e.Node].loseData(s.now(), snapshot{}, true)
}

// end delivers all commands, releases all locks and closes all Lockers.
func (s *modelReplay) end() {
	s.mu.Lock()
	s.immediate = true
	for _, l := range s.late {
		l.reply(l.outcome)
	}
	for len(s.commands) > 0 {
		s.deliver(s.commands[0])
	}
	s.mu.Unlock()
	for _, c := range s.clients {
		if c.locker == nil {
			continue
		}
		c.cancel()
		synctest.Wait()
		if c.held != nil {
			c.held.Release()
		}
		c.locker.Close(context.Background())
	}
}
