package rueidis

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"reflect"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

func TestWords(t *testing.T) {
	for _, test := range []struct {
		args   []any
		before []string
		keys   []string
		after  []string
	}{
		{[]any{"GET", "name"}, []string{"GET"}, []string{"name"}, []string{}},
		{[]any{"SET", "name", "v", "NX", "PX", int64(7)}, []string{"SET"}, []string{"name"}, []string{"v", "NX", "PX", "7"}},
		{[]any{"EVALSHA", "hash", int64(1), "name", "v"}, []string{"EVALSHA", "hash", "1"}, []string{"name"}, []string{"v"}},
		{[]any{"EVAL", "text", int64(2), "a", "b"}, []string{"EVAL", "text", "2"}, []string{"a"}, []string{"b"}},
		{[]any{"EVAL", "text", int64(0), "v"}, []string{"EVAL", "text", "0", "v"}, nil, nil},
		{[]any{"EVAL", "text", int64(1)}, []string{"EVAL", "text", "1"}, nil, nil},
		{[]any{"PUBLISH", "inbox", ""}, []string{"PUBLISH", "inbox", ""}, nil, nil},
		{[]any{"SCRIPT", "LOAD", "text"}, []string{"SCRIPT", "LOAD", "text"}, nil, nil},
	} {
		before, keys, after := Words(test.args)
		if !reflect.DeepEqual(before, test.before) || !reflect.DeepEqual(keys, test.keys) || !reflect.DeepEqual(after, test.after) {
			t.Errorf("%q: got %q, %q, %q, want %q, %q, %q", test.args, before, keys, after, test.before, test.keys, test.after)
		}
	}
}

type reply string

func (r reply) Error() string    { return string(r) }
func (r reply) IsNil() bool      { return r == "" }
func (r reply) IsNoScript() bool { return r[:4] == "NOSC" }

// slowDial is the error of a connection attempt that has exceeded the client's own timeout.
type slowDial struct{ error }

func (slowDial) Is(target error) bool { return target == context.DeadlineExceeded }

func dial(err error) error { return &net.OpError{Op: "dial", Err: err} }

func TestErrors(t *testing.T) {
	yes := func(targets ...error) []error { return targets }
	other := errors.New("other")
	for name, test := range map[string]struct {
		err    error
		sent   int // the number of attempts
		match  []error
		differ []error
	}{
		"null":                          {err: reply("")},
		"refused dial":                  {dial(syscall.ECONNREFUSED), 1, yes(pool.ErrNotSent, syscall.ECONNREFUSED), yes(pool.ErrClosed)},
		"refused dial, sent twice":      {dial(syscall.ECONNREFUSED), 2, yes(syscall.ECONNREFUSED), yes(pool.ErrNotSent)},
		"refused dial, attempts hidden": {dial(syscall.ECONNREFUSED), 0, yes(syscall.ECONNREFUSED), yes(pool.ErrNotSent)},
		"slow dial":                     {dial(slowDial{other}), 1, yes(pool.ErrNotSent), yes(context.DeadlineExceeded)},
		"canceled dial of another call": {dial(context.Canceled), 1, yes(pool.ErrClosed), yes(pool.ErrNotSent, context.Canceled)},
		"deadline of another call":      {context.DeadlineExceeded, 1, yes(pool.ErrClosed), yes(pool.ErrNotSent, pool.ErrNoAnswer, context.DeadlineExceeded)},
		"end of file":                   {io.EOF, 1, yes(pool.ErrClosed, io.EOF), yes(pool.ErrNotSent)},
		"reset":                         {&net.OpError{Op: "read", Err: syscall.ECONNRESET}, 1, yes(pool.ErrClosed, syscall.ECONNRESET), yes(pool.ErrNotSent)},
		"the client's own timeout":      {os.ErrDeadlineExceeded, 1, yes(os.ErrDeadlineExceeded), yes(pool.ErrClosed, pool.ErrNoAnswer, context.DeadlineExceeded)},
		"any other":                     {other, 1, yes(other), yes(pool.ErrClosed, pool.ErrNotSent)},
	} {
		t.Run(name, func(t *testing.T) {
			node := NewNode(Client{Do: func(ctx context.Context, _ []any, _ bool) (any, error) {
				for range test.sent {
					ctx.Err()
				}
				return nil, test.err
			}})
			_, resent, err := node.Commander().Do(t.Context(), time.Minute, "GET", "name")
			if resent {
				t.Errorf("got resent after a count of %d, which a hook might have raised", test.sent)
			}
			if test.match == nil && err != nil {
				t.Errorf("got %v, want no error", err)
			}
			for _, target := range test.match {
				if !errors.Is(err, target) {
					t.Errorf("got %v, want an error that matches %v", err, target)
				}
			}
			for _, target := range test.differ {
				if errors.Is(err, target) {
					t.Errorf("got %v, want an error that does not match %v", err, target)
				}
			}
		})
	}
}

func TestRefusal(t *testing.T) {
	const refused = reply("WRONGTYPE")
	c := newCommander(Client{Do: func(context.Context, []any, bool) (any, error) { return nil, refused }})
	if _, _, err := c.Do(t.Context(), 0, "GET", "name"); !errors.As(err, new(*pool.ServerError)) || !errors.Is(err, refused) {
		t.Errorf("got %#v, want the server's error", err)
	}
}

func TestOnlyASingleAttemptIsCertain(t *testing.T) {
	for count := range 3 {
		c := newCommander(Client{Do: func(ctx context.Context, _ []any, _ bool) (any, error) {
			for range count {
				ctx.Err()
			}
			return nil, reply("")
		}})
		_, resent, err := c.Do(t.Context(), 0, "SET", "name", "value", "NX", "PX", int64(1000))
		if resent || err != nil || c.HidesResends() != (count != 1) {
			t.Errorf("a count of %d: got resent %v, %v, HidesResends %v", count, resent, err, c.HidesResends())
		}
	}
}

func TestTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := func(ctx context.Context, _ []any, _ bool) (any, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		commander := NewNode(Client{Do: hang}).Commander()
		if _, _, err := commander.Do(context.Background(), time.Millisecond, "GET", "name"); !errors.Is(err, pool.ErrNoAnswer) {
			t.Errorf("got %v, want ErrNoAnswer", err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
		defer cancel()
		if _, _, err := commander.Do(ctx, time.Minute, "GET", "name"); err != context.DeadlineExceeded {
			t.Errorf("got %v, want context.DeadlineExceeded", err)
		}
		if _, _, err := commander.Do(ctx, time.Minute, "GET", "name"); !errors.Is(err, pool.ErrNotSent) {
			t.Errorf("got %v, want ErrNotSent, since the context was done", err)
		}
		time.Sleep(driver.ConnectTime)
	})
}

// A batch leaves out the commands of cancelled calls. All other commands count as sent, even if the client never checks
// the driver's context.
func TestBatch(t *testing.T) {
	refused := reply("WRONGTYPE")
	readOnly := reply("READONLY You can't write against a read only replica.")
	c := newCommander(Client{DoAll: func(_ context.Context, commands [][]any) []driver.Result {
		if len(commands) != 5 {
			t.Errorf("got %d commands, want 5", len(commands))
		}
		return []driver.Result{{Reply: "OK"}, {Err: reply("")}, {Err: refused}, {Err: io.EOF}, {Err: readOnly}}
	}})
	commands := []*driver.Outgoing{{}, {}, {}, {}, {}, {}}
	commands[0].GiveUp(context.Canceled)
	results := c.DoAll(t.Context(), time.Minute, commands)
	for i, want := range []error{nil, nil, nil, refused, pool.ErrClosed, pool.ErrClosed} {
		if !errors.Is(results[i].Err, want) {
			t.Errorf("command %d: got the error %v, want one that matches %v", i, results[i].Err, want)
		}
		if got := errors.Is(commands[i].GiveUp(io.EOF), pool.ErrNotSent); got != (i == 0) {
			t.Errorf("command %d: got ErrNotSent: %v", i, got)
		}
	}
}

// The client libraries strip the prefix "ERR" from an error reply, and replyText must restore it. Other error codes are
// left unchanged.
func TestReplyText(t *testing.T) {
	for text, want := range map[string]string{
		"unknown command 'WAIT'":      "ERR unknown command 'WAIT'",
		"":                            "ERR ",
		"ERR":                         "ERR",
		"NOPERM no permissions":       "NOPERM no permissions",
		"OOM command not allowed":     "OOM command not allowed",
		"CROSSSLOT Keys in request":   "CROSSSLOT Keys in request",
		"NOSCRIPT No matching script": "NOSCRIPT No matching script",
	} {
		if got := replyText(reply(text)); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// The client might be connecting for a command. It would then fail other calls, or even panic, if the context ended.
func TestHandshakeOutlastsTheCall(t *testing.T) {
	for _, path := range []string{"single", "detour", "batch"} {
		for _, cancelAfter := range []time.Duration{time.Millisecond, time.Hour} { // a cancellation or the timeout ends the call
			synctest.Test(t, func(t *testing.T) {
				start, ended := time.Now(), make(chan time.Duration, 1)
				hang := func(ctx context.Context, _ []any, _ bool) (any, error) {
					if _, ok := ctx.Deadline(); ok {
						t.Errorf("%s: the client has seen a deadline", path)
					}
					<-ctx.Done()
					ended <- time.Since(start)
					return nil, ctx.Err()
				}
				c := newCommander(Client{ID: new(int), Do: hang, DoBlocking: hang, DoAll: func(ctx context.Context, _ [][]any) []driver.Result {
					hang(ctx, nil, false)
					return nil
				}})
				ctx, cancel := context.WithCancel(t.Context())
				defer time.AfterFunc(cancelAfter, cancel).Stop()
				switch path {
				case "single":
					c.Do(ctx, time.Second, "GET", "name")
				case "detour":
					c.Detour().Do(ctx, time.Second, "GET", "name")
				case "batch":
					c.DoAll(context.WithoutCancel(ctx), time.Second, []*driver.Outgoing{{}})
				}
				if got := <-ended; got != driver.ConnectTime {
					t.Errorf("%s: the context has ended after %v, want %v", path, got, driver.ConnectTime)
				}
			})
		}
	}
}

// The shared connection leads to a replica. It is closed only when a new connection reaches a master.
func TestSharedConnectionToAReplica(t *testing.T) {
	const readOnly = reply("READONLY You can't write against a read only replica.")
	for _, obstacle := range []error{readOnly, dial(syscall.ECONNREFUSED)} {
		synctest.Test(t, func(t *testing.T) {
			newConnection, trials, closed := obstacle, 0, 0
			c := newCommander(Client{
				ID: new(int),
				Do: func(_ context.Context, _ []any, last bool) (any, error) {
					if last {
						closed++
					}
					if closed == 0 {
						return nil, readOnly
					}
					return "OK", nil
				},
				DoBlocking: func(_ context.Context, _ []any, last bool) (any, error) {
					if !last {
						trials++
					}
					return nil, newConnection
				},
			})
			for range 120 {
				c.Do(t.Context(), time.Second, "SET", "name", "value")
				time.Sleep(100 * time.Millisecond)
			}
			if trials != 10 || closed != 0 {
				t.Errorf("%v: got %d new and %d closed connections in 12 s, want 10 and 0", obstacle, trials, closed)
			}
			newConnection = reply("syntax error")
			if got, _, err := c.Do(t.Context(), time.Second, "SET", "name", "value"); got != "OK" || closed != 1 {
				t.Errorf("with a master: got %v, %v and %d closed connections, want OK and 1", got, err, closed)
			}
		})
	}
}
