package behavior_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// delayNodes sets the latency of each command to roundTrip.
func delayNodes(w *locktest.World) {
	for _, faulty := range w.Faulty {
		faulty.Delay(10*time.Millisecond, 10*time.Millisecond)
	}
}

const roundTrip = 20 * time.Millisecond

// The hooks receive an event with the right durations for each Lock, Extend and Unlock. Valid causes no event.
func TestEventsOfALock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var recorder locktest.Recorder
		delayNodes(w)
		start := time.Now()
		m := w.Lock(redlatch.WithHooks(recorder.Hook))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Acquired, HoldID: 1, Took: roundTrip, Until: start.Add(locktest.Validity)})
		time.Sleep(time.Second)
		w.Must(m.Extend(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Extended, HoldID: 1, Took: roundTrip, Until: start.Add(roundTrip + time.Second + locktest.Validity)})
		w.Must(locktest.Valid(m)) // causes no event
		w.Must(m.Unlock(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Released, HoldID: 1, Took: roundTrip, Held: time.Second + 3*roundTrip})
		start = time.Now()
		w.Must(m.TryLock(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Acquired, HoldID: 2, Took: roundTrip, Until: start.Add(locktest.Validity)})
		w.Must(m.Unlock(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Released, HoldID: 2, Took: roundTrip, Held: roundTrip})
	})
}

// The hooks receive an event with the error of each failed Lock.
func TestEventsOfFailedAcquires(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var recorder locktest.Recorder
		w.Take(w.All()...)
		delayNodes(w)
		m := w.NewMutex(redlatch.WithHooks(recorder.Hook), locktest.WithTries(1))
		err := m.Lock(w.Context())
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.AcquireFailed, Took: roundTrip, Err: err})
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		w.WantErr(m.Lock(ended), context.Canceled)
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.AcquireFailed, Err: context.Canceled})
		w.Must(w.Locker.Close(context.Background()))
		w.WantErr(m.TryLock(w.Context()), redlatch.ErrClosed)
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.AcquireFailed, Err: redlatch.ErrClosed})
		broken := errors.New("no value")
		m = w.NewProcess().NewMutex(locktest.Name, redlatch.WithHooks(recorder.Hook), locktest.WithGenValueFunc(func() (string, error) { return "", broken }))
		w.WantErr(m.Lock(w.Context()), broken)
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.AcquireFailed, Err: broken})
	})
}

// The Lost event reports how long the lock was held. Later events do not repeat this duration.
func TestEventsOfALostLock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var recorder locktest.Recorder
		m := w.Lock(redlatch.WithHooks(recorder.Hook))
		recorder.Take()
		time.Sleep(time.Second)
		for _, node := range w.Nodes {
			node.Clear()
		}
		w.WantErr(m.Extend(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.ExtendFailed, HoldID: 1, Err: redlatch.ErrLost})
		w.WantErr(m.Unlock(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Lost, HoldID: 1, Held: time.Second, Err: redlatch.ErrLost},
			redlatch.Event{Kind: redlatch.ReleaseFailed, HoldID: 1, Err: redlatch.ErrLost})
		w.WantErr(m.Unlock(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.ReleaseFailed, HoldID: 1, Err: redlatch.ErrNotHeld})
		w.WantErr(m.Extend(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.ExtendFailed, HoldID: 1, Err: redlatch.ErrNotHeld})

		never := w.NewMutex(redlatch.WithHooks(recorder.Hook))
		w.WantErr(never.Unlock(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.ReleaseFailed, Err: redlatch.ErrNotHeld})

		again := w.Lock()
		other := w.NewMutex(redlatch.WithHooks(recorder.Hook), redlatch.WithValue(again.Value()))
		w.Must(other.Extend(w.Context()))
		w.Must(other.Unlock(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Extended, Until: time.Now().Add(locktest.Validity)}, redlatch.Event{Kind: redlatch.Released})
	})
}

func TestHoldNumbersAreUnique(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		seen := make(map[uint64]bool)
		hook := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.Acquired {
				seen[e.HoldID] = true
			}
		})
		for range 3 {
			l := w.NewProcess()
			for _, lock := range []string{"a", "b"} {
				m := l.NewMutex(lock, hook)
				w.Must(m.Lock(w.Context()))
				w.Must(m.Unlock(w.Context()))
				w.Must(m.Lock(w.Context()))
				w.Must(m.Unlock(w.Context()))
			}
		}
		if len(seen) != 12 || seen[0] {
			t.Errorf("got the HoldIDs %v, want 12 different numbers", seen)
		}
	})
}

// Hooks are called in the order in which they were passed to WithHooks, even if the configuration is invalid.
func TestHooksAreCalledInOrder(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var order []string
		hook := func(name string) redlatch.Hook {
			return func(_ context.Context, e redlatch.Event) { order = append(order, fmt.Sprint(name, " ", e.Kind)) }
		}
		w.Lock(redlatch.WithHooks(hook("a"), hook("b")), redlatch.WithHooks(hook("c")))
		w.WantErr(w.NewMutex(redlatch.WithHooks(nil, hook("d"))).Lock(w.Context()), redlatch.ErrConfig)
		if got, want := fmt.Sprint(order), "[a acquired b acquired c acquired d acquire failed]"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

// A hook may call the methods of the Mutex that causes the event, and the methods of other mutexes.
func TestHookUsesTheLock(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var kinds sync.Map
		var m *redlatch.Mutex
		other := w.Locker.NewMutex("another")
		hook := func(ctx context.Context, e redlatch.Event) {
			kinds.Store(e.Kind, true)
			m.Until()
			m.Value()
			// While a hook handles a NodeFailed event, m sends no other command to the failed node.
			if e.Kind != redlatch.NodeFailed {
				locktest.Valid(m)
			}
			if other.TryLock(w.Context()) == nil {
				other.Unlock(w.Context())
			}
		}
		m = w.NewMutex(redlatch.WithHooks(hook), locktest.WithTries(2))
		w.Must(m.Lock(w.Context()))
		w.WantErr(m.Lock(w.Context()), redlatch.ErrTaken)
		w.Must(m.Extend(w.Context()))
		w.Must(m.Unlock(w.Context()))
		for _, faulty := range w.Faulty {
			faulty.Refuse(locktest.ErrDown)
		}
		w.WantErr(m.TryLock(w.Context()), locktest.ErrDown)
		synctest.Wait()
		for _, want := range []redlatch.EventKind{redlatch.Acquired, redlatch.Waiting, redlatch.AcquireFailed, redlatch.Extended, redlatch.Released, redlatch.NodeFailed} {
			if _, found := kinds.Load(want); !found {
				t.Errorf("the hook did not receive the event %v", want)
			}
		}
	})
}

// A panic in a hook reaches the caller, and leaves no lock that the caller does not know of.
func TestHookPanics(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var at redlatch.EventKind
		m := w.NewMutex(redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == at {
				panic(e.Kind)
			}
		}))
		panics := func(kind redlatch.EventKind, f func()) {
			defer func() {
				if r := recover(); r != kind {
					t.Errorf("the panic is %v, want %v", r, kind)
				}
			}()
			at = kind
			f()
		}
		panics(redlatch.Acquired, func() { m.Lock(w.Context()) })
		w.WantNoKeys()
		at = 0
		w.Must(m.Lock(w.Context()))
		panics(redlatch.Waiting, func() { m.Lock(w.Context()) })
		w.WantNoQueues()
		panics(redlatch.Extended, func() { m.Extend(w.Context()) })
		panics(redlatch.Released, func() { m.Unlock(w.Context()) })
		w.WantNoKeys()
		w.Must(w.Lock().Unlock(w.Context()))
	})
}

type contextKey struct{}

// The context of a hook has the values of the caller's context.
func TestHookContext(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var kinds []redlatch.EventKind
		var mu sync.Mutex
		ctx, cancel := context.WithCancel(context.WithValue(context.Background(), contextKey{}, "trace"))
		m := w.NewMutex(redlatch.WithHooks(func(ctx context.Context, e redlatch.Event) {
			mu.Lock()
			defer mu.Unlock()
			kinds = append(kinds, e.Kind)
			if ctx.Value(contextKey{}) != "trace" {
				t.Errorf("the context of the event %v lacks the caller's value", e.Kind)
			}
		}))
		w.Must(m.Lock(ctx))
		m.Extend(ctx)
		synctest.Wait()
		for _, faulty := range w.Faulty {
			faulty.Delay(0, time.Millisecond) // the failure is known before the call returns
		}
		w.Faulty[len(w.Faulty)-1].Refuse(locktest.ErrDown)
		m.Extend(ctx)
		cancel()
		m.Unlock(ctx)
		w.WantErr(m.Lock(ctx), context.Canceled)
		synctest.Wait()
		if len(kinds) < 5 {
			t.Errorf("got the events %v, want at least 5", kinds)
		}
	})
}

// If the caller's context is nil, a hook receives context.Background.
func TestHookWithNilContext(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		events := 0
		m := w.NewMutex(redlatch.WithHooks(func(ctx context.Context, _ redlatch.Event) {
			events++
			if ctx != context.Background() {
				t.Errorf("got the context %v, want context.Background", ctx)
			}
		}))
		var none context.Context
		w.Must(m.Lock(none))
		w.Must(m.Extend(none))
		w.Must(m.Unlock(none))
		if events != 3 {
			t.Errorf("got %d events, want 3", events)
		}
	})
}

func TestEventKindString(t *testing.T) {
	for kind, want := range map[redlatch.EventKind]string{
		0:                              "nothing",
		redlatch.Waiting:               "waiting",
		redlatch.Acquired:              "acquired",
		redlatch.AcquireFailed:         "acquire failed",
		redlatch.Extended:              "extended",
		redlatch.ExtendFailed:          "extend failed",
		redlatch.Lost:                  "lost",
		redlatch.Released:              "released",
		redlatch.Retained:              "retained",
		redlatch.ReleaseFailed:         "release failed",
		redlatch.NodeFailed:            "node failed",
		redlatch.NodeRecovered:         "node recovered",
		redlatch.Degraded:              "degraded",
		redlatch.ConfigurationConflict: "configuration conflict",
		redlatch.Delaying:              "delaying",
		redlatch.Skipped:               "skipped",
		redlatch.Skipped + 1:           "EventKind(16)",
	} {
		if got := kind.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The counting type is a machine.Machine that counts how often its clock is read.
type counting struct{ reads *int }

func (c counting) Now() time.Time                  { *c.reads++; return time.Now() }
func (c counting) Left(t time.Time) time.Duration  { return time.Until(t) }
func (c counting) Bytes() owner.Bytes              { return owner.NewBytes() }
func (c counting) N(n time.Duration) time.Duration { return n / 2 }

// Without hooks, Lock reads the clock twice, and Unlock does not read it.
func TestClockIsNotReadWithoutHooks(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		reads := 0
		m := w.Lock(locktest.OnMachine(counting{&reads}))
		w.Must(m.Unlock(w.Context()))
		if reads != 2 {
			t.Errorf("without hooks, the clock is read %d times, want 2", reads)
		}
		reads = 0
		m = w.Lock(locktest.OnMachine(counting{&reads}), redlatch.WithHooks(func(context.Context, redlatch.Event) {}))
		w.Must(m.Unlock(w.Context()))
		if reads <= 2 {
			t.Errorf("with hooks, the clock is read %d times, want more than 2", reads)
		}
	})
}

// A hook costs at most one allocation for each pair of Lock and Unlock calls.
func TestHooksAllocateNothing(t *testing.T) {
	locker := redlatch.New(memory.New())
	events := 0
	allocations := func(options ...redlatch.Option) float64 {
		m := locker.NewMutex(locktest.Name, options...)
		return testing.AllocsPerRun(100, func() {
			if err := m.Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := m.Unlock(t.Context()); err != nil {
				t.Fatal(err)
			}
		})
	}
	without := allocations()
	with := allocations(redlatch.WithHooks(func(context.Context, redlatch.Event) { events++ }))
	if with > without+1 || events < 200 {
		t.Errorf("got %v allocations without a hook, and %v with a hook that received %d events; want at most one more with the hook", without, with, events)
	}
}

// timeless removes the timestamp from a log line.
func timeless(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// logger returns a logger that writes lines without times to out.
func logger(out *bytes.Buffer, level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: level, ReplaceAttr: timeless}))
}

// Each event is logged at its level, with the fields that are set.
func TestLogLines(t *testing.T) {
	until := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	broken := errors.New("broken")
	for _, c := range []struct {
		event redlatch.Event
		want  string
	}{
		{redlatch.Event{Kind: redlatch.Waiting, Err: broken}, `level=DEBUG msg="waiting for lock" lock=a error=broken`},
		{redlatch.Event{Kind: redlatch.Acquired, HoldID: 7, Fence: 9, Took: time.Second, Until: until},
			`level=DEBUG msg="lock acquired" lock=a hold=7 fence=9 took=1s until=2026-01-02T03:04:05.000Z`},
		{redlatch.Event{Kind: redlatch.AcquireFailed, Took: time.Second, Err: broken}, `level=INFO msg="lock not acquired" lock=a took=1s error=broken`},
		{redlatch.Event{Kind: redlatch.AcquireFailed, Err: fmt.Errorf("%w: no", redlatch.ErrConfig)},
			`level=ERROR msg="lock not acquired" lock=a error="redlatch: bad configuration: no"`},
		{redlatch.Event{Kind: redlatch.Extended, HoldID: 7}, `level=DEBUG msg="lock extended" lock=a hold=7`},
		{redlatch.Event{Kind: redlatch.ExtendFailed, HoldID: 7}, `level=WARN msg="lock not extended" lock=a hold=7`},
		{redlatch.Event{Kind: redlatch.Lost, HoldID: 7, Held: time.Minute, Err: broken}, `level=ERROR msg="lock lost" lock=a hold=7 held=1m0s error=broken`},
		{redlatch.Event{Kind: redlatch.Released, HoldID: 7, Held: time.Minute}, `level=DEBUG msg="lock released" lock=a hold=7 held=1m0s`},
		{redlatch.Event{Kind: redlatch.ReleaseFailed, HoldID: 7}, `level=WARN msg="lock not released" lock=a hold=7`},
		{redlatch.Event{Kind: redlatch.NodeFailed, Err: broken}, `level=WARN msg="lock node fails" lock=a node=0 error=broken`},
		{redlatch.Event{Kind: redlatch.NodeRecovered, Node: 2}, `level=INFO msg="lock node has recovered" lock=a node=2`},
		{redlatch.Event{Kind: redlatch.Degraded, HoldID: 7, Err: broken}, `level=WARN msg="lock nodes fail, but a quorum is left" lock=a hold=7 error=broken`},
		{redlatch.Event{Kind: redlatch.ConfigurationConflict, Err: broken}, `level=ERROR msg="other clients use a conflicting configuration" lock=a error=broken`},
	} {
		var out bytes.Buffer
		c.event.Name = "a"
		redlatch.LogTo(logger(&out, slog.LevelDebug))(context.Background(), c.event)
		if got := strings.TrimSpace(out.String()); got != c.want {
			t.Errorf("%v is logged as\n%s, want\n%s", c.event.Kind, got, c.want)
		}
		out.Reset()
		level := slog.LevelDebug
		for _, l := range []slog.Level{slog.LevelInfo, slog.LevelWarn, slog.LevelError} {
			if strings.HasPrefix(c.want, "level="+l.String()) {
				level = l
			}
		}
		redlatch.LogTo(logger(&out, level+1))(context.Background(), c.event)
		if out.Len() != 0 {
			t.Errorf("%v is logged although its level is disabled: %s", c.event.Kind, &out)
		}
	}
}

// Events that can recur on every call are logged at most once every 10 seconds. Each log line contains the number of
// events that were skipped since the previous line.
func TestLogLimitsRepeatedLines(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		level := new(slog.LevelVar)
		level.Set(slog.LevelWarn)
		hook := redlatch.LogTo(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: level, ReplaceAttr: timeless})))
		logEvent := func(kind redlatch.EventKind, node int) string {
			out.Reset()
			hook(context.Background(), redlatch.Event{Kind: kind, Node: node, Name: "a"})
			return strings.TrimSpace(out.String())
		}
		const one, two = `level=WARN msg="lock node fails" lock=a node=1`, `level=WARN msg="lock node fails" lock=a node=2`
		const degraded = `level=WARN msg="lock nodes fail, but a quorum is left" lock=a`
		want := func(got, want string) {
			t.Helper()
			if got != want {
				t.Errorf("got the log line %q, want %q", got, want)
			}
		}
		want(logEvent(redlatch.NodeFailed, 1), one)
		want(logEvent(redlatch.NodeFailed, 1), "")
		want(logEvent(redlatch.NodeRecovered, 1), "")
		want(logEvent(redlatch.NodeFailed, 2), two)
		want(logEvent(redlatch.Degraded, 0), degraded)
		time.Sleep(10*time.Second - 1)
		want(logEvent(redlatch.NodeFailed, 1), "")
		want(logEvent(redlatch.Degraded, 0), "")
		for range 3 { // this event is logged every time
			want(logEvent(redlatch.Lost, 0), `level=ERROR msg="lock lost" lock=a`)
		}
		time.Sleep(time.Nanosecond)
		want(logEvent(redlatch.NodeFailed, 1), one+" unlogged=2")
		want(logEvent(redlatch.NodeFailed, 1), "")
		want(logEvent(redlatch.NodeFailed, 2), two)
		want(logEvent(redlatch.Degraded, 0), degraded+" unlogged=1")
		time.Sleep(10 * time.Second)
		want(logEvent(redlatch.NodeFailed, 1), one+" unlogged=1")
		want(logEvent(redlatch.Degraded, 0), degraded)
		want(logEvent(redlatch.ExtendFailed, 0), `level=WARN msg="lock not extended" lock=a`)
		want(logEvent(redlatch.ExtendFailed, 0), "")
		want(logEvent(redlatch.NodeRecovered, 3), "") // below the logger's level
		level.Set(slog.LevelInfo)
		want(logEvent(redlatch.NodeRecovered, 3), `level=INFO msg="lock node has recovered" lock=a node=3`)
	})
}

// The log never contains the value of a lock, because any client could release the lock with this value.
func TestLogHasNoValue(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var out bytes.Buffer
		options := append([]redlatch.Option{redlatch.WithHooks(redlatch.LogTo(logger(&out, slog.LevelDebug)))}, locktest.LongExpiry...)
		m := w.Lock(options...)
		next := w.StartLock(w.NewMutex(options...))
		w.WantErr(w.NewMutex(options...).TryLock(w.Context()), redlatch.ErrTaken)
		w.Must(m.Extend(w.Context()))
		w.Must(m.Unlock(w.Context()))
		<-next.Done
		w.Faulty[0].Refuse(&pool.ServerError{Message: "NOPERM"})
		next.Extend(w.Context())
		next.Unlock(w.Context())
		w.Faulty[0].Refuse(nil)
		time.Sleep(time.Second)
		synctest.Wait()
		if lines := out.String(); strings.Count(lines, "\n") < 8 || strings.Contains(lines, m.Value()) || strings.Contains(lines, next.Value()) {
			t.Errorf("the log has too few lines, or contains the value of a lock, such as %q:\n%s", m.Value(), lines)
		}
	})
}

// The hook of LogTo(nil) uses the logger that is the default at the time of the event.
func TestLogToDefaultLogger(t *testing.T) {
	before := slog.Default()
	defer slog.SetDefault(before)
	var out bytes.Buffer
	hook := redlatch.LogTo(nil)
	slog.SetDefault(logger(&out, slog.LevelDebug))
	m := redlatch.New(memory.New()).NewMutex("a", locktest.Unrenewed, redlatch.WithHooks(hook))
	if err := m.Lock(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); !strings.HasPrefix(got, `level=DEBUG msg="lock acquired" lock=a hold=`) {
		t.Errorf("got the log line %q, want the Acquired event", got)
	}
}

// The Lost event is reported in the background, while Do already releases the lock. The duration of the hold belongs to
// the Lost event all the same.
func TestLostEventHasTheDurationOfTheHold(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const locks = 500
		var withDuration atomic.Int64
		hook := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.Lost && e.Held > 0 {
				withDuration.Add(1)
			}
		})
		var group sync.WaitGroup
		for i := range locks {
			group.Go(func() {
				w.WantErr(w.Locker.Do(w.Context(), strconv.Itoa(i), func(ctx context.Context) error {
					<-ctx.Done()
					return nil
				}, hook), redlatch.ErrLost)
			})
		}
		w.LoseData(w.Nodes)
		group.Wait()
		synctest.Wait()
		if got := withDuration.Load(); got != locks {
			w.Errorf("%d of %d Lost events have the duration", got, locks)
		}
	})
}
