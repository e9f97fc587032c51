package scripts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// This file tests what a Locker does with the refusals of a server that is about to evict locks.

// noticed is a time within which a client notices a change of a server's memory.
const noticed = 4 * time.Second

// A cache is a server with a limit on its memory.
type cache struct {
	*Server
	readings atomic.Int64 // of INFO memory
}

// withCaches runs the test in virtual time, with n servers that have been running for long, and have room.
func withCaches(t *testing.T, n int, test func(t *testing.T, caches []*cache)) {
	synctest.Test(t, func(t *testing.T) {
		caches := make([]*cache, n)
		for i := range caches {
			c := &cache{Server: NewServer(t)}
			c.becomes(i, time.Hour)
			c.drain()
			c.Miniredis.Server().SetPreHook(func(peer *server.Peer, command string, args ...string) bool {
				if command == "INFO" && slices.Equal(args, []string{"memory"}) {
					c.readings.Add(1)
				}
				return c.answer(peer, command, args...)
			})
			caches[i] = c
		}
		test(t, caches)
	})
}

// becomes gives the server the identity with the given number, and an age.
func (c *cache) becomes(number int, age time.Duration) {
	ids := strings.NewReplacer(serverID, fmt.Sprintf("%010x", 0xabc000+number), runID, fmt.Sprintf("%040x", number+1),
		"seconds:5", fmt.Sprint("seconds:", int(age.Seconds())))
	for section, text := range identity {
		c.SetInfo(section, ids.Replace(text))
	}
}

// newProcess returns a Locker that has sent nothing yet.
func newProcess(t *testing.T, caches ...*cache) *redlatch.Locker {
	var pools []pool.Pool
	for _, c := range caches {
		pools = append(pools, c.Node(t))
	}
	return closing(t, redlatch.New(pools...))
}

func closing(t *testing.T, l *redlatch.Locker) *redlatch.Locker {
	t.Cleanup(func() { l.Close(context.Background()) })
	return l
}

func noWork(context.Context) error { return nil }

func tryOnce(l *redlatch.Locker, name string) error {
	return l.Do(context.Background(), name, noWork, redlatch.WithNoWait())
}

func wantGranted(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("got %v, want the lock", err)
	}
}

func wantRefused(t *testing.T, err error) {
	t.Helper()
	text := fmt.Sprint(err)
	if !errors.Is(err, redlatch.ErrNoQuorum) || errors.Is(err, redlatch.ErrConfig) || !strings.Contains(text, "volatile-ttl") || !strings.Contains(text, "noeviction") {
		t.Fatalf("got %v, want ErrNoQuorum with the policy and a remedy", err)
	}
}

// nodeEvents returns an option with a hook, and a function that returns the failures and recoveries that the hook has seen.
func nodeEvents() (redlatch.Option, func() []redlatch.EventKind) {
	var mu sync.Mutex
	var kinds []redlatch.EventKind // guarded by mu
	hook := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		mu.Lock()
		defer mu.Unlock()
		if e.Kind == redlatch.NodeFailed || e.Kind == redlatch.NodeRecovered {
			kinds = append(kinds, e.Kind)
		}
	})
	return hook, func() []redlatch.EventKind {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(kinds)
	}
}

func wantOneOutage(t *testing.T, got []redlatch.EventKind) {
	t.Helper()
	if want := []redlatch.EventKind{redlatch.NodeFailed, redlatch.NodeRecovered}; !slices.Equal(got, want) {
		t.Errorf("got the events %v, want %v", got, want)
	}
}

// eachKind runs the test on one server, with the options of each kind of lock that a full server refuses.
func eachKind(t *testing.T, test func(t *testing.T, c *cache, kind redlatch.Option)) {
	for name, kind := range map[string]redlatch.Option{
		"plain":   redlatch.WithExpiry(8 * time.Second),
		"fenced":  redlatch.WithFence(),
		"permits": redlatch.WithPermits(3),
		"reader":  redlatch.WithShared(),
		"guarded": redlatch.WithRestartGuard(8 * time.Second),
	} {
		t.Run(name, func(t *testing.T) {
			withCaches(t, 1, func(t *testing.T, caches []*cache) {
				wantGranted(t, newProcess(t, caches...).Do(t.Context(), "k", noWork, kind)) // outwaits the first use of the guard
				test(t, caches[0], kind)
			})
		})
	}
}

func TestFullServerRefusesANewProcess(t *testing.T) {
	eachKind(t, func(t *testing.T, c *cache, kind redlatch.Option) {
		c.fill()
		keys := c.Miniredis.Keys()
		l := newProcess(t, c).With(kind)
		wantRefused(t, tryOnce(l, "new"))
		wantRefused(t, l.Do(t.Context(), "new", noWork, redlatch.WithMaxWait(10*time.Second)))
		if got := c.Miniredis.Keys(); !slices.Equal(got, keys) {
			t.Errorf("got the keys %q, want %q", got, keys)
		}
		if err := l.Check(t.Context(), "new").Err(); !strings.Contains(fmt.Sprint(err), "volatile-ttl") || !strings.Contains(fmt.Sprint(err), "noeviction") {
			t.Errorf("Check: got %v, want an error with the policy and a remedy", err)
		}
	})
}

func TestFullServerRefusesABurstAfterAnIdleTime(t *testing.T) {
	eachKind(t, func(t *testing.T, c *cache, kind redlatch.Option) {
		l := newProcess(t, c).With(kind)
		wantGranted(t, tryOnce(l, "k"))
		c.fill()
		time.Sleep(noticed)
		errs := make([]error, 8)
		var all sync.WaitGroup
		for i := range errs {
			all.Go(func() { errs[i] = tryOnce(l, fmt.Sprint("k", i)) })
		}
		all.Wait()
		for _, err := range errs {
			wantRefused(t, err)
		}
	})
}

func TestWaitingCallOutlastsAFullServer(t *testing.T) {
	eachKind(t, func(t *testing.T, c *cache, kind redlatch.Option) {
		const lasts = 20 * time.Second
		hook, events := nodeEvents()
		c.fill()
		time.AfterFunc(lasts, func() { c.SetInfo("memory", memoryInfo(950, "noeviction")) })
		start := time.Now()
		wantGranted(t, newProcess(t, c).Do(t.Context(), "k", noWork, kind, hook, redlatch.WithMaxWait(2*lasts)))
		if took := time.Since(start); took < lasts || took > lasts+2*noticed {
			t.Errorf("got the lock after %v, want it soon after %v", took, lasts)
		}
		wantOneOutage(t, events())
	})
}

func TestHolderKeepsItsLockOnAFullServer(t *testing.T) {
	eachKind(t, func(t *testing.T, c *cache, kind redlatch.Option) {
		l := newProcess(t, c).With(kind)
		wantGranted(t, l.Do(t.Context(), "k", func(ctx context.Context) error {
			c.fill()
			time.Sleep(noticed)
			wantRefused(t, tryOnce(l, "other"))
			time.Sleep(30 * time.Second)
			return context.Cause(ctx)
		}))
		if c.Exists("k") {
			t.Errorf("got the keys %q, want the lock released", c.Keys())
		}
	})
}

func TestFullServerHandsNoLockToAWaiter(t *testing.T) {
	eachKind(t, func(t *testing.T, c *cache, kind redlatch.Option) {
		var holders sync.WaitGroup
		for range 3 { // as many as there are permits
			l := newProcess(t, c).With(kind)
			holders.Go(func() {
				l.Do(t.Context(), "k", func(context.Context) error { time.Sleep(10 * time.Second); return nil }, redlatch.WithNoWait())
			})
			synctest.Wait()
		}
		defer holders.Wait()
		time.AfterFunc(time.Second, c.fill)
		time.AfterFunc(time.Minute, c.drain)
		start := time.Now()
		wantGranted(t, newProcess(t, c).Do(t.Context(), "k", noWork, kind, redlatch.WithMaxWait(2*time.Minute)))
		if took := time.Since(start); took != 0 && took < time.Minute { // a reader does not wait for readers
			t.Errorf("got the lock after %v, want it only when the server has room", took)
		}
	})
}

func TestNearlyFullServerGrantsLocksUntilItsFirstEviction(t *testing.T) {
	eachKind(t, func(t *testing.T, c *cache, kind redlatch.Option) {
		c.nearlyFill()
		l := newProcess(t, c).With(kind)
		for range 3 {
			wantGranted(t, tryOnce(l, "k"))
		}
		if err := l.Check(t.Context(), "k").Err(); err != nil {
			t.Errorf("Check: got %v, want no error", err)
		}
		c.evict()
		wantRefused(t, tryOnce(l, "k"))
	})
}

func TestMemoryOfAServerWithRoomIsReadEveryFewSeconds(t *testing.T) {
	eachKind(t, func(t *testing.T, c *cache, kind redlatch.Option) {
		l := newProcess(t, c).With(kind)
		wantSeldomReadings := func() {
			t.Helper()
			c.readings.Store(0)
			for range 40 {
				wantGranted(t, tryOnce(l, "k"))
				time.Sleep(300 * time.Millisecond)
			}
			if got := c.readings.Load(); got < 3 || got > 5 {
				t.Errorf("got %d readings in 12 s, want 3 to 5", got)
			}
		}
		wantSeldomReadings()

		c.fill()
		time.Sleep(noticed)
		wantRefused(t, tryOnce(l, "k"))
		c.drain()
		wantSeldomReadings()
	})
}

func TestOptionsThatAcceptAFullServer(t *testing.T) {
	delay := redlatch.WithStartDelay(8 * time.Second)
	for name, options := range map[string][]redlatch.Option{
		"no protection":   {redlatch.WithRestartGuard(0)},
		"delay":           {delay},
		"delay and guard": {delay, redlatch.WithRestartGuard(8 * time.Second)},
	} {
		t.Run(name, func(t *testing.T) {
			withCaches(t, 1, func(t *testing.T, caches []*cache) {
				caches[0].fill()
				l := newProcess(t, caches...)
				wantRefused(t, tryOnce(l, "k"))
				l = l.With(options...)
				wantGranted(t, l.Do(t.Context(), "k", noWork, redlatch.WithMaxWait(time.Minute)))
				if err := l.Check(t.Context(), "k").Err(); err != nil {
					t.Errorf("Check: got %v, want no error", err)
				}
			})
		})
	}
}

func TestOneFullServerOfThreeHasNoVote(t *testing.T) {
	withCaches(t, 3, func(t *testing.T, caches []*cache) {
		hook, events := nodeEvents()
		l := newProcess(t, caches...).With(hook)
		work := func(context.Context) error { time.Sleep(noticed); return nil } // long enough for a renewal
		caches[0].fill()
		for range 3 {
			wantGranted(t, l.Do(t.Context(), "k", work, redlatch.WithNoWait()))
		}
		if r := l.Check(t.Context(), "k"); r.Err() != nil || !strings.Contains(r.String(), "2 of 3") {
			t.Errorf("Check: got\n%v\nwant no error, and two votes", r)
		}
		caches[0].drain()
		time.Sleep(noticed)
		wantGranted(t, l.Do(t.Context(), "k", work, redlatch.WithNoWait()))
		wantOneOutage(t, events())

		caches[1].fill()
		caches[2].fill()
		wantRefused(t, tryOnce(l, "k"))
	})
}

// shards sends the names that begin with "full" to its first node, as a Redis Cluster sends a slot to its master.
type shards [2]pool.Pool

func (s shards) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if strings.HasPrefix(req.Name, "full") {
		return s[0].Ask(ctx, req)
	}
	return s[1].Ask(ctx, req)
}

func TestEachMasterHasItsOwnMemory(t *testing.T) {
	withCaches(t, 2, func(t *testing.T, caches []*cache) {
		l := closing(t, redlatch.New(shards{caches[0].Node(t), caches[1].Node(t)}))
		caches[0].fill()
		for range 10 {
			wantGranted(t, tryOnce(l, "roomy"))
			wantRefused(t, tryOnce(l, "full"))
			time.Sleep(time.Second)
		}
	})
}

func TestRefusedProcessNoticesARestart(t *testing.T) {
	withCaches(t, 1, func(t *testing.T, caches []*cache) {
		c, l := caches[0], newProcess(t, caches...)
		c.fill()
		wantRefused(t, tryOnce(l, "k"))
		time.Sleep(time.Second)
		c.drain()
		c.becomes(1, 0)
		if err := tryOnce(l, "k"); !errors.Is(err, pool.ErrQuarantined) {
			t.Errorf("got %v, want the pause after a restart", err)
		}
	})
}

// A resender reports that its client library has sent each command twice.
type resender struct{ protocol.Commander }

func (r resender) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	reply, _, err := r.Commander.Do(ctx, timeout, args...)
	return reply, true, err
}

func TestResentRefusalCausesNoAcquireWithoutALook(t *testing.T) {
	withCaches(t, 1, func(t *testing.T, caches []*cache) {
		caches[0].fill()
		l := closing(t, redlatch.New(protocol.NewRedis(resender{caches[0].Node(t).Commander()})))
		if err := tryOnce(l, "k"); !strings.Contains(fmt.Sprint(err), "volatile-ttl") {
			t.Errorf("got %v, want a refusal that names the policy", err)
		}
	})
}
