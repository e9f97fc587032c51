package checkup_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// volatileServer returns a server that loses all locks in a restart.
func volatileServer() *server {
	s := goodServer("a")
	s.facts.Persistence = check.Persistence{Log: "no", Snapshots: "no"}
	return s
}

// A server behindMock never learns that an acquire asks who it is, as with a client that a driver does not recognize.
type behindMock struct{ *server }

func (b behindMock) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	req.Look = ""
	return b.server.Ask(ctx, req)
}

func TestProtectionOfEachServer(t *testing.T) {
	guarded := func(r protocol.Request) bool { return r.Guard > 0 }
	looks := func(r protocol.Request) bool { return r.Look != "" }
	guard, delay := redlatch.WithRestartGuard(time.Minute), redlatch.WithStartDelay(time.Minute)
	for _, test := range []struct {
		name    string
		options []redlatch.Option
		refuse  func(protocol.Request) error
		mock    bool
		want    check.ProtectionKind
		why     string // a part of the reason
	}{
		{name: "default", want: check.ProtectionPause},
		{name: "guard", options: []redlatch.Option{guard}, want: check.ProtectionGuard},
		{name: "delay", options: []redlatch.Option{delay}, want: check.ProtectionDelay},
		{name: "delay without a guard", options: []redlatch.Option{redlatch.WithRestartGuard(0), delay}, want: check.ProtectionDelay},
		{name: "turned off", options: []redlatch.Option{redlatch.WithRestartGuard(0)}, want: check.ProtectionNone, why: "turned off"},
		{name: "guard that does not work", options: []redlatch.Option{guard}, refuse: refuses(refusal("UNGUARDED no"), guarded), want: check.ProtectionNone, why: "UNGUARDED"},
		{name: "INFO is denied", refuse: refuses(refusal("NOPERM this user may not run TIME, INFO"), guarded), want: check.ProtectionNone, why: "may not run INFO"},
		{name: "TIME is denied", refuse: refuses(refusal("NOPERM this user may not run TIME"), guarded), want: check.ProtectionPause},
		{name: "the key of the guard is denied", refuse: refuses(refusal("NOPERM No permissions to access a key"), guarded), want: check.ProtectionPause},
		{name: "no ids", refuse: refuses(refusal("UNGUARDED no"), guarded), want: check.ProtectionNone, why: "does not report its run id"},
		{name: "the script is not allowed", refuse: refuses(refusal("ERR unlisted"), looks), want: check.ProtectionNone, why: "ERR unlisted"},
		{name: "the name of the test is denied", refuse: refuses(refusal("NOPERM no"), looks), want: check.ProtectionUnknown, why: "NOPERM no"},
		{name: "unrecognized client", mock: true, want: check.ProtectionNone, why: "does not recognize"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := volatileServer()
				s.refuse = test.refuse
				var p pool.Pool = s
				if test.mock {
					p = behindMock{s}
				}
				l := redlatch.New(p).With(test.options...)
				defer l.Close(t.Context())
				r := l.Check(t.Context(), "job")
				if got := r.Nodes[0].Protection; got.Kind != test.want || !strings.Contains(got.Why, test.why) {
					t.Errorf("got %+v, want %q because of %q", got, test.want, test.why)
				}
				if test.want == check.ProtectionNone && !strings.Contains(r.String(), test.why) {
					t.Errorf("got\n%v\nwant the reason %q", r, test.why)
				}
				if unsafe := test.want == check.ProtectionNone || test.want == check.ProtectionUnknown; unsafe != (warnings(r) != nil) {
					t.Errorf("got\n%v\nwant a warning: %v", r, unsafe)
				}
				if keys := s.Keys(); len(keys) != 0 {
					t.Errorf("got the keys %v, want none", keys)
				}
			})
		})
	}
}

func warnings(r check.Report) []string {
	all := slices.DeleteFunc(findings(r), func(f string) bool { return !strings.HasPrefix(f, "warning") })
	return append([]string(nil), all...)
}

func TestWarnsOfGapsOfDefaultPause(t *testing.T) {
	const s = time.Second
	for _, test := range []struct {
		name            string
		change          func(*check.Inspection)
		expiry, minHold time.Duration
		want            []string // a part of each warning
	}{
		{"the longest pause", nil, 30 * s, 0, nil},
		{"a longer expiry", nil, 31 * s, 0, []string{"the default pause of 30s ends before such a lock does: use WithRestartGuard(31s)"}},
		{"a minimum hold", nil, 8 * s, time.Minute, []string{"the default pause of 8s ends before such a lock does: use WithRestartGuard(1m0s)"}},
		{"a lazy log", func(i *check.Inspection) { i.Persistence = check.Persistence{Log: "yes", Fsync: "everysec"} }, 8 * s, 0,
			[]string{"the default pause does not cover a start from the log: use WithRestartGuard(8s)"}},
		{"replicas", func(i *check.Inspection) {
			i.Replicas, i.MinReplicas = 2, &check.MinReplicas{ToWrite: 1, MaxLag: 3 * s}
		}, 8 * s, 0,
			[]string{"the default pause holds back only some calls: use WithRestartGuard(13s)"}},
		{"eviction", func(i *check.Inspection) { i.Memory = check.Memory{Max: 100, Policy: "allkeys-lru"} }, 8 * s, 0,
			[]string{"until then, use WithStartDelay(8s)"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := volatileServer()
				if test.change != nil {
					test.change(&server.facts)
				}
				r := redlatch.New(server).With(redlatch.WithExpiry(test.expiry), redlatch.WithMinHold(test.minHold)).Check(t.Context())
				if !slices.EqualFunc(warnings(r), test.want, strings.Contains) {
					t.Errorf("got\n%v\nwant the warnings %q", r, test.want)
				}
			})
		})
	}
}
