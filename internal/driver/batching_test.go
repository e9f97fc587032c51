package driver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A client is a Batcher that replies to each command with the command's last argument.
type client struct {
	Batcher
	dial    func()                 // called before a batch is sent; can be nil
	refused error                  // the error of every attempt to connect, or nil
	result  func(args []any) error // returns the error of a command in a batch; can be nil
	sent    chan struct{}          // if it is not nil, DoAll waits for this channel after it has sent a batch
	paused  bool

	mu      sync.Mutex
	alone   []string // the commands that Do has sent; guarded by mu
	batches [][]string
}

func last(args []any) string { return args[len(args)-1].(string) }

func (c *client) Paused() bool { return c.paused }

func (c *client) Do(_ context.Context, _ time.Duration, args ...any) (any, bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.alone = append(c.alone, last(args))
	return last(args), false, nil
}

func (c *client) DoAll(_ context.Context, _ time.Duration, commands []*Outgoing) (results []Result) {
	if c.dial != nil {
		c.dial()
	}
	if c.refused != nil {
		return slices.Repeat([]Result{{Err: c.refused}}, len(commands))
	}
	var words []string
	for _, command := range commands {
		if !command.Begin() {
			results = append(results, Result{})
			continue
		}
		args := command.Args
		words = append(words, last(args))
		r := Result{Reply: last(args)}
		if c.result != nil {
			if r.Err = c.result(args); r.Err != nil {
				r.Reply = nil
			}
		}
		results = append(results, r)
	}
	c.mu.Lock()
	c.batches = append(c.batches, words)
	c.mu.Unlock()
	if c.sent != nil {
		<-c.sent
	}
	return results
}

// A batchTest tests the Commander that Batching returns. A call that runs alone is never batched, so batchTest pretends
// that another call is always in progress.
type batchTest struct {
	*testing.T
	*client
	batching *batching
	wait     sync.WaitGroup
}

func newBatchTest(t *testing.T, c *client) *batchTest {
	test := &batchTest{T: t, client: c, batching: Batching(c, new(State)).(*batching)}
	test.batching.calls.Add(1)
	return test
}

// do starts a call and checks its result.
func (c *batchTest) do(ctx context.Context, timeout time.Duration, word string, wantResent bool, wantErr ...error) {
	c.wait.Go(func() {
		reply, resent, err := c.batching.Do(ctx, timeout, "EVALSHA", "hash", int64(0), word)
		if len(wantErr) == 0 && (err != nil || reply != word) || resent != wantResent {
			c.Errorf("%.20s: got %v, resent %v, %v", word, reply, resent, err)
		}
		for _, want := range wantErr {
			if !errors.Is(err, want) {
				c.Errorf("%.20s: got the error %v, want one that matches %v", word, err, want)
			}
		}
		if len(wantErr) == 1 && wantErr[0] != pool.ErrNotSent && errors.Is(err, pool.ErrNotSent) {
			c.Errorf("%.20s: got %v, want no ErrNotSent for a command that was sent", word, err)
		}
	})
}

func word(i int) string { return fmt.Sprint("word ", i) }

// sentWords waits until all calls have returned. It returns the last word of each command that was
// sent.
func (c *batchTest) sentWords() []string {
	c.wait.Wait()
	synctest.Wait()
	return append(slices.Concat(c.batches...), c.alone...)
}

func TestSingleCallIsSentAlone(t *testing.T) {
	c := newBatchTest(t, &client{})
	c.batching.calls.Add(-1)
	for i := range 3 {
		if reply, _, err := c.batching.Do(t.Context(), time.Second, "EVALSHA", "hash", int64(0), word(i)); reply != word(i) || err != nil {
			t.Errorf("got %v, %v", reply, err)
		}
	}
	if len(c.alone) != 3 || len(c.batches) != 0 {
		t.Errorf("got the batches %q and the single commands %q, want only single commands", c.batches, c.alone)
	}
}

// Calls that start before a batch is sent join this batch. The test uses a single processor, so that many calls start
// before the goroutine that sends the batch gets to run.
func TestConcurrentCallsAreSentTogether(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		refused := &pool.ServerError{Message: "ERR no"}
		c := newBatchTest(t, &client{result: func(args []any) error {
			if last(args) == "refused" {
				return refused
			}
			return nil
		}})
		for i := range 16 {
			c.do(t.Context(), time.Second, word(i), false)
		}
		c.do(t.Context(), time.Second, "refused", false, refused)
		if sent := c.sentWords(); len(c.alone) != 0 || len(sent) != 17 || len(c.batches) > 8 {
			t.Errorf("got the batches %q and the single commands %q, want a few batches", c.batches, c.alone)
		}
		if c.batching.next != nil || c.batching.calls.Load() != 1 {
			t.Errorf("got %d calls in progress and the next batch %v, want none", c.batching.calls.Load()-1, c.batching.next)
		}
	})
}

// A command is not batched if it is very large, is neither a SET NX nor a script, or has no timeout.
func TestCommandsSentAlone(t *testing.T) {
	c := newBatchTest(t, &client{})
	c.do(t.Context(), time.Second, strings.Repeat("x", maxBatch/4), false)
	c.do(t.Context(), 0, "unbounded", false)
	c.wait.Go(func() { c.batching.Do(t.Context(), time.Second, "SCRIPT", "LOAD", "text") })
	c.wait.Wait()
	if len(c.batches) != 0 || len(c.alone) != 3 {
		t.Errorf("got the batches %q, want single commands", c.batches)
	}
}

// A call can join a batch if the batch has room for its command, and if the call and the batch have
// about the same deadline.
func TestBatchLimits(t *testing.T) {
	b := &batch{deadline: time.Now().Add(time.Second), timeout: time.Second, size: 1000}
	for _, test := range []struct {
		name    string
		later   time.Duration
		timeout time.Duration
		size    int
		want    bool
	}{
		{"the same", 0, time.Second, 100, true},
		{"a moment later", time.Second / 128, time.Second, 100, true},
		{"a moment earlier", -time.Second / 128, time.Second, 100, true},
		{"much earlier", -time.Second / 127, time.Second, 100, false},
		{"much later", time.Second / 127, time.Second, 100, false},
		{"fills the batch", 0, time.Second, maxBatch - 1000, true},
		{"too much", 0, time.Second, maxBatch - 999, false},
	} {
		if got := b.fits(b.deadline.Add(test.later), test.timeout, test.size); got != test.want {
			t.Errorf("%s: got %v", test.name, got)
		}
	}
}

// If many batches are in progress, further calls wait until one of these batches returns or the next batch is full. The
// batches therefore grow, and a few connections can carry many calls even if the latency is high.
func TestBatchesGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBatchTest(t, &client{sent: make(chan struct{})})
		sent := func(want int) {
			t.Helper()
			synctest.Wait()
			c.mu.Lock()
			defer c.mu.Unlock()
			if len(c.batches) != want {
				t.Errorf("sent %d batches, want %d", len(c.batches), want)
			}
		}
		for i := range maxBatches {
			c.do(t.Context(), time.Second, word(i), false)
			sent(i + 1)
		}
		long := strings.Repeat("x", maxBatch/5)
		for range 4 {
			c.do(t.Context(), time.Second, long, false)
			sent(maxBatches)
		}
		c.do(t.Context(), time.Second, long, false) // does not fit into the batch
		sent(maxBatches + 1)
		c.do(t.Context(), time.Second, "joins the last one", false)
		sent(maxBatches + 1)
		c.sent <- struct{}{}
		sent(maxBatches + 2)
		close(c.sent)
		if n := len(c.sentWords()); n != maxBatches+6 || len(c.alone) != 0 {
			t.Errorf("sent %d commands, of which %q were sent alone", n, c.alone)
		}
	})
}

// If a call is abandoned before its batch is sent, its command is never sent. The other commands of the batch are still
// sent.
func TestGivenUpBeforeItIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connected := make(chan struct{})
		c := newBatchTest(t, &client{dial: func() { <-connected }})
		ctx, cancel := context.WithCancel(t.Context())
		c.do(ctx, time.Second, "given up", false, pool.ErrNotSent, context.Canceled)
		for i := range 8 {
			c.do(t.Context(), time.Second, word(i), false)
		}
		synctest.Wait()
		cancel()
		synctest.Wait()
		close(connected)
		if sent := c.sentWords(); slices.Contains(sent, "given up") || len(sent) != 8 || len(c.alone) != 0 {
			t.Errorf("sent %q", sent)
		}
	})
}

// If a call is abandoned after its batch was sent, its error does not match ErrNotSent. The other calls of the batch
// return their replies.
func TestGivenUpAfterItWasSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBatchTest(t, &client{sent: make(chan struct{})})
		ctx, cancel := context.WithCancel(t.Context())
		c.do(ctx, time.Second, "given up", false, context.Canceled)
		for i := range 8 {
			c.do(t.Context(), time.Second, word(i), false)
		}
		synctest.Wait()
		cancel()
		synctest.Wait()
		close(c.sent)
		if sent := c.sentWords(); len(sent) != 9 {
			t.Errorf("sent %q", sent)
		}
	})
}

// A batch waits for other batches only as long as further calls can join it.
func TestWaitForOtherBatchesIsShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBatchTest(t, &client{})
		c.batching.slots = nil
		start := time.Now()
		c.do(t.Context(), 128*time.Millisecond, "waits", false)
		c.wait.Wait()
		if took := time.Since(start); took != time.Millisecond {
			t.Errorf("the call returned after %v, want 1ms", took)
		}
	})
}

// A ring is a client that rehashes and has few connections.
type ring struct{ Batcher }

func (ring) Rehashes() bool   { return true }
func (ring) Connections() int { return 3 }

func TestBatchingRehashesWithoutLimit(t *testing.T) {
	if node := NewNode(nil, nil, new(State), Batching(ring{}, new(State))); !node.Rehashes() || node.Connections() != 0 {
		t.Errorf("got Rehashes %v and %d connections, want true and 0", node.Rehashes(), node.Connections())
	}
}

// All calls return at their timeout, even if the client hangs. After the timeout, the client sends
// nothing.
func TestBatchHangs(t *testing.T) {
	for _, state := range []string{"waiting for other batches", "dialling", "sent"} {
		synctest.Test(t, func(t *testing.T) {
			hang := make(chan struct{})
			c := newBatchTest(t, &client{sent: hang})
			want, wantSent := []error{pool.ErrNoAnswer}, 8
			if state == "waiting for other batches" {
				c.batching.slots = nil
			}
			if state != "sent" {
				c.dial = func() { <-hang }
				want, wantSent = append(want, pool.ErrNotSent), 0
			}
			start := time.Now()
			for i := range 8 {
				c.do(t.Context(), time.Second, word(i), false, want...)
			}
			c.wait.Wait()
			if took := time.Since(start); took != time.Second {
				t.Errorf("%s: the calls returned after %v", state, took)
			}
			close(hang)
			if sent := c.sentWords(); len(sent) != wantSent {
				t.Errorf("%s: sent %q", state, sent)
			}
		})
	}
}

// If the connection breaks before the reply to a command arrives, the command is sent again outside
// a batch. The call reports whether the first attempt may have had an effect. The other calls of
// the batch return their replies. If the client cannot connect, all calls return the error of the
// connection attempt.
func TestBatchFails(t *testing.T) {
	readOnly := Replaced(&pool.ServerError{Message: "READONLY You can't write against a read only replica."})
	refused := &pool.ServerError{Message: "ERR no"}
	for _, test := range []struct {
		name    string
		connect error
		result  error // the error of every second command
		again   int
		resent  int
	}{
		{"no failure", nil, nil, 0, 0},
		{"could not connect", refused, nil, 0, 0},
		{"the connection broke", nil, Closed(errors.New("EOF")), 16, 16},
		{"the server is a replica", nil, readOnly, 16, 0},
		{"refused", nil, refused, 0, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newBatchTest(t, &client{refused: test.connect, result: func(args []any) error {
				if strings.HasSuffix(last(args), "!") {
					return test.result
				}
				return nil
			}})
			var resents atomic.Int32
			for i := range 32 {
				word := word(i) + []string{"", "!"}[i%2]
				c.wait.Go(func() {
					reply, resent, err := c.batching.Do(t.Context(), time.Minute, "EVALSHA", "hash", int64(0), word)
					if (reply != word || err != nil) && !errors.Is(err, refused) || errors.Is(err, pool.ErrNotSent) != (test.connect != nil) {
						t.Errorf("got %v, %v, want %v", reply, err, word)
					}
					if resent {
						resents.Add(1)
					}
				})
			}
			c.wait.Wait()
			if got := int(resents.Load()); len(c.alone) != test.again || got != test.resent {
				t.Errorf("%d commands were sent again, of which %d may have had an effect; want %d, %d", len(c.alone), got, test.again, test.resent)
			}
		})
	}
}

// If a reply is lost and the deadline has been reached, the command is not sent again.
func TestNoTimeToSendAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBatchTest(t, &client{})
		b := &batch{deadline: time.Now().Add(time.Second), timeout: time.Second, inside: t.Context(), done: make(chan struct{})}
		b.results = []Result{{Err: Closed(errors.New("EOF"))}}
		c.batching.next = b
		time.AfterFunc(time.Second, func() {
			c.batching.mu.Lock()
			defer c.batching.mu.Unlock()
			b.commands[0].Begin()
			close(b.done)
		})
		c.do(t.Context(), time.Second, "lost", false, pool.ErrClosed)
		if sent := c.sentWords(); len(sent) != 0 {
			t.Errorf("sent %q", sent)
		}
	})
}

func TestNoSecondAttemptDuringAPause(t *testing.T) {
	c := newBatchTest(t, &client{paused: true, result: func([]any) error { return Closed(io.EOF) }})
	c.do(t.Context(), time.Hour, "lost", false, pool.ErrClosed)
	if c.wait.Wait(); len(c.alone) != 0 {
		t.Errorf("sent %q again", c.alone)
	}
}

// A batch cannot tell a closed client from a dropped server, so even a pause does not prevent the second attempt.
func TestBatchDoesNotBlameAClosedClient(t *testing.T) {
	c := newBatchTest(t, &client{paused: true, result: func([]any) error { return ClientClosed(errors.New("redis: client is closed")) }})
	c.do(t.Context(), time.Hour, "lost", true)
	c.wait.Wait()
}

func TestMayAcquireUntilTheBatchReturns(t *testing.T) {
	for _, patience := range []time.Duration{time.Second, time.Hour} { // the context or the timeout ends the call
		synctest.Test(t, func(t *testing.T) {
			c := newBatchTest(t, &client{sent: make(chan struct{})})
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			acquire := protocol.Scripts()["acquire"].Hash
			c.batching.Do(ctx, time.Minute, "EVALSHA", acquire, int64(1), "name", "value")
			time.Sleep(time.Hour)
			during := c.batching.state.MayAcquire("value")
			close(c.sent)
			synctest.Wait()
			if after := c.batching.state.MayAcquire("value"); !during || after {
				t.Errorf("got MayAcquire %v during the batch and %v afterwards, want true and false", during, after)
			}
		})
	}
}
