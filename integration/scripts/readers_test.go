package scripts

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

const readersKey = "k:redlatch:{k}:readers"

// asReader is like request for the reader with the given name.
func asReader(op protocol.Op, name string) protocol.Request {
	req := request(op, name+protocol.ReaderSuffix)
	req.AsReader = true
	return req
}

// wantsState sends a request and checks the state of the answer.
func (w *world) wantsState(want protocol.State, req protocol.Request) {
	w.Helper()
	if got, err := w.node.Ask(w.Context(), req); got.State != want || err != nil {
		w.Errorf("%v by %q: got %v, %v, want %v", req.Op, req.Value, got.State, err, want)
	}
}

// A request that sets a missing entry for the rest of the expiry can arrive after an extension.
func TestLateAcquireDoesNotShortenAReader(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		long := asReader(protocol.Acquire, "a")
		long.Expiry = time.Minute
		w.wantsState(protocol.Yes, long)
		w.wantsState(protocol.Yes, asReader(protocol.Acquire, "a"))
		time.Sleep(time.Second)
		w.wantsKeys("k = redlatch:readers, 59s", readersKey+` = "a+reads=" 946684860000, 59s`)
	})
}

func TestMarkerLastsAsLongAsTheLastReader(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		long := asReader(protocol.Acquire, "long")
		long.Expiry = time.Minute
		w.wantsState(protocol.Yes, long)
		w.wantsState(protocol.Yes, asReader(protocol.Acquire, "short"))
		time.Sleep(time.Second)
		w.wantsState(protocol.Yes, asReader(protocol.Extend, "short"))
		w.wantsKeys("k = redlatch:readers, 59s", readersKey+` = "short+reads=" 946684802500, "long+reads=" 946684860000, 59s`)
		w.wantsState(protocol.Yes, asReader(protocol.Release, "long"))
		w.wantsState(protocol.Absent, asReader(protocol.Extend, "long"))
		w.wantsKeys("k = redlatch:readers, 1.5s", readersKey+` = "short+reads=" 946684802500, 1.5s`)
		w.wantsState(protocol.Yes, asReader(protocol.Release, "short"))
		w.wantsKeys()
	})
}

func TestReadersWithoutTheMarkerDoNotCount(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wantsState(protocol.Yes, asReader(protocol.Acquire, "old"))
		w.Del("k")
		w.wantsState(protocol.Absent, asReader(protocol.Extend, "old"))
		w.wantsState(protocol.Yes, request(protocol.Acquire, "writer"))
		w.wantsState(protocol.Other, asReader(protocol.Extend, "old"))
		w.wantsState(protocol.Yes, request(protocol.Release, "writer"))
		w.wantsState(protocol.Yes, asReader(protocol.Acquire, "new"))
		w.wantsState(protocol.Absent, asReader(protocol.Extend, "old"))
	})
}

func TestMarkerWithoutItsReadersExcludesAllClients(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wantsState(protocol.Yes, asReader(protocol.Acquire, "old"))
		w.Del(readersKey)
		w.wantsState(protocol.Other, asReader(protocol.Acquire, "new"))
		w.wantsState(protocol.Other, asReader(protocol.Extend, "old"))
		w.wantsState(protocol.Other, asReader(protocol.Release, "old"))
		w.wantsKeys("k = redlatch:readers, 1.5s")
	})
}

func TestGuardRefusesEachWayOfAReader(t *testing.T) {
	for name, before := range map[string]protocol.Request{
		"a free lock":   request(protocol.Check, "other"),
		"other readers": asReader(protocol.Acquire, "other"),
		"its entry":     asReader(protocol.Acquire, "a"),
		"a hand-over":   request(protocol.Acquire, "a"+protocol.ReaderSuffix),
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				w.node.Ask(w.Context(), before)
				req := asReader(protocol.Acquire, "a")
				req.Guard = time.Second
				if _, err := w.node.Ask(w.Context(), req); !errors.Is(err, pool.ErrQuarantined) {
					w.Errorf("got %v, want %v", err, pool.ErrQuarantined)
				}
				time.Sleep(time.Second)
				if a, err := w.node.Ask(w.Context(), req); !a.Guarded {
					w.Errorf("got %+v, %v after the waiting period, want the lock", a, err)
				}
			})
		})
	}
}

func TestReaderWithoutPermission(t *testing.T) {
	for _, command := range []string{"TIME", "ZADD", "ZREMRANGEBYSCORE", "ZRANGE", "ZSCORE"} {
		t.Run(command, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				w.Deny(command)
				_, err := redlatch.New(w.node).Hold(w.Context(), "k", redlatch.WithShared(), redlatch.WithMaxWait(time.Minute))
				if !errors.Is(err, redlatch.ErrConfig) || !strings.Contains(err.Error(), "WithShared") {
					w.Errorf("got %v, want ErrConfig with advice", err)
				}
				w.wantsKeys()
			})
		})
	}
}

// A firstKeyHook adds a prefix to the first key of each script, but not to the other keys.
type firstKeyHook struct{ protocol.Commander }

func (h firstKeyHook) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	args = slices.Clone(args)
	args[3] = fmt.Sprint("tenant:", args[3])
	return h.Commander.Do(ctx, timeout, args...)
}

func TestReaderBehindAHookThatChangesOneKey(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		l := redlatch.New(protocol.NewRedis(firstKeyHook{w.node.Commander()}))
		err := l.Do(w.Context(), "k", func(context.Context) error { return nil }, redlatch.WithShared())
		if !errors.Is(err, redlatch.ErrConfig) || !strings.Contains(err.Error(), "all keys") {
			w.Errorf("got %v, want ErrConfig with advice", err)
		}
		w.wantsKeys()
	})
}

func TestWorkOfAReaderDoesNotGrowWithPollingReaders(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		for i := range 500 {
			w.ZAdd(queueKey, bubbleStart-1, fmt.Sprint(" ", i, protocol.ReaderSuffix))
		}
		w.wantsState(protocol.Yes, asReader(protocol.Acquire, "new"))
		if got := len(w.TakeCommands()); got > 50 {
			w.Errorf("the script has run %d commands, want at most 50", got)
		}
	})
}

// The tests of the lock's behavior use package memory, so the scripts must answer like that package.
func TestReaderScriptsAgreeWithMemory(t *testing.T) {
	for seed := range uint64(8) {
		inVirtualTime(t, func(w *world) {
			random, double := rand.New(rand.NewPCG(seed, 0)), memory.New()
			in, messages := w.listen("inbox"), make(chan string, 100)
			ctx, cancel := context.WithCancel(w.Context())
			defer cancel()
			go double.Listen(ctx, "inbox", func() {}, func(value string) { messages <- value })
			for step := range 200 {
				time.Sleep(time.Duration(1+random.IntN(3)) * 70 * time.Millisecond) // never the exact time of an expiry
				req := randomRequest(random)
				if got, want := outcome(w, w.node, req), outcome(w, double, req); got != want {
					w.Fatalf("seed %d, step %d, %+v:\ngot  %s\nwant %s", seed, step, req, got, want)
				}
				synctest.Wait()
				var want []string
				for len(messages) > 0 {
					want = append(want, <-messages)
				}
				in.wants(want...)
			}
		})
	}
}

// randomRequest returns a request of one of two writers and four readers. One writer and one reader poll.
func randomRequest(random *rand.Rand) protocol.Request {
	client := random.IntN(6)
	op := []protocol.Op{protocol.Acquire, protocol.Acquire, protocol.Acquire, protocol.Extend, protocol.Release, protocol.Release, protocol.Check}[random.IntN(7)]
	req := asReader(op, fmt.Sprint(client))
	if client < 2 {
		req = request(op, fmt.Sprint(client))
	}
	req.Inbox, req.Listens = "inbox", client%5 != 0
	req.Again, req.HandOver, req.Explain = true, random.IntN(4) > 0, true
	if op == protocol.Release && random.IntN(4) == 0 {
		req.Inbox = "elsewhere"
	}
	req.Defers = random.IntN(2) == 0
	if op == protocol.Check {
		req.Lengthen, req.Expiry = random.IntN(3) > 0, time.Duration(1+random.IntN(2))*time.Second
	}
	req.Wait = op == protocol.Acquire && (client < 2 || random.IntN(4) > 0)
	return maybeBooks(random, req)
}

// outcome sends a request, and describes its answer and the state of the lock.
func outcome(w *world, node protocol.Reader, req protocol.Request) string {
	a, askErr := node.Ask(w.Context(), req)
	e, readErr := node.Read(w.Context(), request(protocol.Check, "read"))
	if err := errors.Join(askErr, readErr); err != nil {
		w.Fatal(err)
	}
	return fmt.Sprintf("%+v, key %q for %v, %d waiting, readers %q", a, e.Value, e.TTL, e.Waiting, slices.Sorted(slices.Values(e.Readers.List())))
}
