package protocol

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"
)

// guardedRequests returns a request for each script that asks the restart guard for a lock.
func guardedRequests() []Request {
	all := []Request{
		{}, {Wait: true}, {Fenced: true}, {AsReader: true}, {AsReader: true, Wait: true},
		{Fenced: true, CounterTTL: time.Hour}, {Fenced: true, CounterTTL: time.Hour, Wait: true},
	}
	for i := range all {
		req := &all[i]
		req.Op, req.Name, req.Value = Acquire, "k", "v"
		req.Expiry, req.Timeout, req.Guard = time.Minute, time.Second, time.Minute
	}
	return all
}

// startWith serves req through a custom Commander with the given replies.
func startWith(t *testing.T, req Request, prompt bool, replies ...any) (a Answer, err error) {
	synctest.Test(t, func(t *testing.T) {
		var finish func(context.Context) (Answer, error)
		a, finish = NewRedis(&starting{scripted: scripted{t: t, replies: replies}, prompt: prompt}).Start(t.Context(), &req, startWait)
		if finish != nil {
			a, err = finish(t.Context())
		}
	})
	return a, err
}

func TestRefusalOfTheGuardIsLikeItsErrorReply(t *testing.T) {
	for name, replies := range map[string]func(refusal any) []any{
		"at once":     func(r any) []any { return []any{r} },
		"cold script": func(r any) []any { return []any{noScript, r} },
		"closed":      func(r any) []any { return []any{ErrClosed, r} },
		"resent":      func(r any) []any { return []any{resentByClient{r}} },
	} {
		for _, req := range guardedRequests() {
			for _, prompt := range []bool{false, true} {
				want, wantErr := startWith(t, req, prompt, replies(quarantine)...)
				got, err := startWith(t, req, prompt, replies(quarantine.Message)...)
				if got != want || !reflect.DeepEqual(err, wantErr) || !errors.Is(err, ErrQuarantined) {
					t.Errorf("%s, %+v: got %+v, %#v, want %+v, %#v", name, req, got, err, want, wantErr)
				}
			}
		}
	}
}

func TestGuardReportsBothRefusals(t *testing.T) {
	for _, reply := range []any{quarantine, quarantine.Message} {
		synctest.Test(t, func(t *testing.T) {
			err := NewRedis(&scripted{t: t, replies: []any{reply}}).Guard(t.Context(), time.Second, "k", time.Minute)
			if QuarantineLeft(err) != 7*time.Millisecond {
				t.Errorf("%T: got %v, want a quarantine of 7ms", reply, err)
			}
		})
	}
}

// A custom Commander might convert the refusal wrongly.
func TestDistortedRefusalIsNoGrant(t *testing.T) {
	text := quarantine.Message
	for _, reply := range []any{"OK", "", nil, true, int64(1), []byte(text), []any{text}, text[:15]} {
		for _, req := range guardedRequests() {
			if a, err := startWith(t, req, true, reply); a.State == Yes || err == nil {
				t.Errorf("%#v, %+v: got %+v, %v, want an error", reply, req, a, err)
			}
		}
	}
}
