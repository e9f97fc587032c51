package protocol

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// starting is a scripted server that is a Starter. Unless it is prompt, Start leaves each command unfinished.
type starting struct {
	scripted
	prompt bool
	starts int
}

func (s *starting) Start(ctx context.Context, timeout, _ time.Duration, args []any) (any, Finish) {
	s.starts++
	reply, resent, err := s.Do(ctx, timeout, args...)
	if s.prompt && err == nil && !resent {
		return reply, nil
	}
	return nil, func(context.Context) (any, bool, error) { return reply, resent, err }
}

const startWait = 100 * time.Millisecond

func startRequest(op Op) *Request {
	return &Request{Op: op, Name: "k", Value: "v", Expiry: time.Minute, Timeout: time.Second, HandOver: op == Release}
}

// Start and its function together must send the same commands as Ask, and return the same results.
func TestStartIsLikeAsk(t *testing.T) {
	noScript, denied := &ServerError{Message: "NOSCRIPT"}, &ServerError{Message: "NOPERM no access to a key"}
	for name, c := range map[string]struct {
		op      Op
		replies []any
	}{
		"free":             {Acquire, []any{"OK"}},
		"taken":            {Acquire, []any{nil}},
		"resent":           {Acquire, []any{resentByClient{nil}, integers(1, 60_000)}},
		"closed":           {Acquire, []any{ErrClosed, nil, integers(1, 60_000)}},
		"not sent":         {Acquire, []any{NotSent(errors.New("refused"))}},
		"closed, not sent": {Acquire, []any{ErrClosed, NotSent(errors.New("refused"))}},
		"silent":           {Acquire, []any{ErrNoAnswer}},
		"nonsense":         {Acquire, []any{int64(7)}},
		"released":         {Release, []any{int64(1)}},
		"cold script":      {Release, []any{noScript, int64(1)}},
		"denied queue":     {Release, []any{denied, int64(1)}},
		"invalid":          {0, nil},
	} {
		for _, prompt := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				plain := &scripted{t: t, replies: c.replies}
				want, wantErr := NewRedis(plain).Ask(t.Context(), *startRequest(c.op))
				s := &starting{scripted: scripted{t: t, replies: c.replies}, prompt: prompt}
				got, finish := NewRedis(s).Start(t.Context(), startRequest(c.op), startWait)
				if len(s.got) > 1 || (finish == nil) != (prompt && len(c.replies) == 1 && wantErr == nil) {
					t.Errorf("%s, prompt %v: Start has sent %q, and is done: %v", name, prompt, s.got, finish == nil)
				}
				var err error
				if finish != nil {
					got, err = finish(t.Context())
				}
				sameErr := (err == nil) == (wantErr == nil) && (err == nil || err.Error() == wantErr.Error())
				if got != want || !sameErr || errors.Is(err, ErrNotSent) != errors.Is(wantErr, ErrNotSent) || !slices.Equal(s.got, plain.got) {
					t.Errorf("%s, prompt %v: got %v, %v after %q, want %v, %v after %q", name, prompt, got, err, s.got, want, wantErr, plain.got)
				}
			})
		}
	}
}

// If the process is paused after Start, the command must not count as unsent.
func TestFinishAfterTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, finish := NewRedis(&starting{scripted: scripted{t: t, replies: []any{"OK"}}}).Start(t.Context(), startRequest(Acquire), startWait)
		time.Sleep(time.Hour)
		if a, err := finish(t.Context()); a.State != Yes || err != nil {
			t.Errorf("got %v, %v, want the answer to the started command", a, err)
		}
	})
}

// A refusal of another call must not change how the reply to a started command is judged.
func TestStartedCommandKeepsItsKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		denied := &ServerError{Message: "NOPERM no access to a key"}
		s := &starting{scripted: scripted{t: t, replies: []any{denied, int64(1)}}}
		r := NewRedis(s)
		_, finish := r.Start(t.Context(), startRequest(Release), startWait)
		r.refusals.Note("k", denied)
		if a, err := finish(t.Context()); a.State != Yes || err != nil || len(s.got) != 2 || !strings.HasPrefix(s.got[1], "EVALSHA release") {
			t.Errorf("got %v, %v after %q, want a second release without the queue", a, err, s.got)
		}
	})
}

func TestRequestsThatAreNotStarted(t *testing.T) {
	for name, change := range map[string]func(*Request){
		"short timeout": func(req *Request) { req.Timeout = startWait },
		"detour":        func(req *Request) { req.Detour = true },
		"copy":          func(req *Request) { req.FirstSent = time.Now() },
		"retain":        func(req *Request) { req.RetainAs, req.RetainUntil = "w", time.Now().Add(time.Hour) },
	} {
		synctest.Test(t, func(t *testing.T) {
			s, req := &starting{scripted: scripted{t: t, replies: []any{int64(1)}}, prompt: true}, startRequest(Release)
			change(req)
			_, finish := NewRedis(s).Start(t.Context(), req, startWait)
			if a, err := finish(t.Context()); a.State != Yes || err != nil || s.starts != 0 {
				t.Errorf("%s: got %v, %v after %d calls of Start, want a release through Do", name, a, err, s.starts)
			}
		})
	}
}

// A hiding server belongs to a driver that cannot count the retries of its client.
type hiding struct{ starting }

func (*hiding) HidesResends() bool         { return true }
func (*hiding) ReadTimeout() time.Duration { return time.Second }
func (*hiding) Pause()                     {}
func (*hiding) Paused() bool               { return false }

// A check follows the failed SET. Start must leave it to its function, which would take its reply for that of the SET.
func TestStartWithHiddenResends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &hiding{starting{scripted: scripted{t: t, replies: []any{nil, &ServerError{Message: "NOSCRIPT"}, integers(1, 60_000)}}, prompt: true}}
		_, finish := NewRedis(s).Start(t.Context(), startRequest(Acquire), startWait)
		if finish == nil || len(s.got) != 1 {
			t.Fatalf("Start has sent %q, and is done: %v, want only the SET, and a function", s.got, finish == nil)
		}
		if a, err := finish(t.Context()); a.State != Yes || a.Resent || err != nil {
			t.Errorf("got %+v, %v after %q, want the lock without Resent", a, err, s.got)
		}
	})
}

// The SET may have taken effect, so the request counts as sent even if no time is left for the check.
func TestCheckAfterTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &hiding{starting{scripted: scripted{t: t, replies: []any{nil}}, prompt: true}}
		_, finish := NewRedis(s).Start(t.Context(), startRequest(Acquire), startWait)
		time.Sleep(time.Hour)
		if _, err := finish(t.Context()); !errors.Is(err, ErrNoAnswer) || errors.Is(err, ErrNotSent) {
			t.Errorf("got %#v, want ErrNoAnswer without ErrNotSent", err)
		}
	})
}
