package behavior_test

import (
	"bytes"
	"context"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// A serverLog collects log lines, including those that a timer writes.
type serverLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *serverLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *serverLog) hook() redlatch.Hook {
	return redlatch.LogTo(slog.New(slog.NewTextHandler(l, nil)))
}

// want checks the states of all lines about servers, such as "fails recovered".
func (l *serverLog) want(w *locktest.World, want string) {
	w.Helper()
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	var states []string
	for _, line := range regexp.MustCompile(`msg="lock node (?:has )?(\w+)"`).FindAllStringSubmatch(l.text.String(), -1) {
		states = append(states, line[1])
	}
	if got := strings.Join(states, " "); got != want {
		w.Errorf("got the lines %q, want %q", got, want)
	}
}

// turnWith acquires and releases a lock, while the given server fails with err.
func turnWith(w *locktest.World, locker *redlatch.Locker, hook redlatch.Hook, server int, err error) {
	w.Faulty[server].Refuse(err)
	work := func(context.Context) error { synctest.Wait(); return nil }
	locker.Do(w.Context(), locktest.Name, work, redlatch.WithNoWait(), redlatch.WithHooks(hook))
	synctest.Wait()
}

func TestLogEndsWithTheStateOfAFlappingServer(t *testing.T) {
	for _, program := range []string{"one Locker", "a Locker for each request", "forwarded events"} {
		t.Run(program, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				var log serverLog
				hook := log.hook()
				turn := func(err error) {
					switch program {
					case "one Locker":
						turnWith(w, w.Locker, hook, 0, err)
					case "a Locker for each request":
						turnWith(w, redlatch.New(w.Pools(w.All()...)...), hook, 0, err)
					default:
						turnWith(w, w.Locker, func(_ context.Context, e redlatch.Event) { hook(context.Background(), e) }, 0, err)
					}
				}
				for range 20 {
					turn(locktest.ErrDown)
					turn(nil)
				}
				log.want(w, "fails recovered fails")
				time.Sleep(10 * time.Second)
				log.want(w, "fails recovered fails recovered")
				turn(locktest.ErrDown)
				turn(nil)
				turn(locktest.ErrDown)
				time.Sleep(time.Minute)
				log.want(w, "fails recovered fails recovered fails")
			})
		})
	}
}

func TestLogIgnoresTheOldFailureOfAnIdleClient(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		var log serverLog
		hook := log.hook()
		busy, idle := redlatch.New(w.Pools(0)...), redlatch.New(w.Pools(1)...)
		turnWith(w, busy, hook, 0, locktest.ErrDown)
		turnWith(w, idle, hook, 1, locktest.ErrDown)
		turnWith(w, busy, hook, 0, nil)
		log.want(w, "fails recovered")
	})
}

// A slowHandler takes a second for each line.
type slowHandler struct{ slog.Handler }

func (h slowHandler) Handle(ctx context.Context, r slog.Record) error {
	time.Sleep(time.Second)
	return h.Handler.Handle(ctx, r)
}

func TestLogDelaysOnlyTheCallThatWrites(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var log serverLog
		hook := redlatch.LogTo(slog.New(slowHandler{slog.NewTextHandler(&log, nil)}))
		send := func(kind redlatch.EventKind) { hook(w.Context(), redlatch.Event{Kind: kind}) }
		go send(redlatch.NodeFailed)
		go send(redlatch.Degraded)
		synctest.Wait()
		w.WantDuration(0, func() {
			send(redlatch.Acquired)
			send(redlatch.Degraded)
			send(redlatch.NodeFailed)
			send(redlatch.NodeRecovered)
		})
		time.Sleep(2 * time.Second)
		log.want(w, "fails recovered")
	})
}
