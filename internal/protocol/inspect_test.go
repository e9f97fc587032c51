package protocol

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/check"
)

// An informer is a server with a fixed reply for each command.
type informer struct {
	t       *testing.T
	replies map[string]any // the replies by command, such as "INFO" or "CONFIG save"
	delay   time.Duration
	sent    []string
}

func (i *informer) Idle() int { return 0 }

func (i *informer) Do(_ context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	command := args[0].(string)
	switch command {
	case "CONFIG":
		command += " " + args[2].(string)
	}
	i.sent = append(i.sent, command)
	if i.delay > 0 && command == "TIME" && len(i.sent) == 1 {
		time.Sleep(i.delay) // the first reply takes twice as long, so Inspect must prefer a later one
	}
	time.Sleep(i.delay)
	reply, known := i.replies[command]
	if err, failed := reply.(error); failed {
		return nil, false, err
	}
	if !known {
		return nil, false, &ServerError{Message: "NOPERM this user may not " + command}
	}
	return reply, false, nil
}

const infoText = "# Server\r\nredis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:9.1.2\r\nserver_mode:standalone\r\nrun_id:abc\r\nuptime_in_seconds:90\r\n" +
	"# Memory\r\nused_memory:1000\r\nmaxmemory:5000\r\nmaxmemory_policy:allkeys-lru\r\n# Persistence\r\naof_enabled:1\r\n# Replication\r\nrole:slave\r\nconnected_slaves:2\r\nmaster_replid:def\r\n# Cluster\r\ncluster_enabled:0\r\n"

func TestInspect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at := time.Now().Add(3 * time.Second)
		i := &informer{t: t, delay: 10 * time.Millisecond, replies: map[string]any{
			"TIME": []any{"946684803", "0"}, // 3s ahead of the test's clock; the second reading begins after 20ms
			"INFO": infoText, "CONFIG save": []any{"save", ""}, "CONFIG appendfsync": map[any]any{"appendfsync": "everysec"},
			"CONFIG min-replicas-to-write": []any{"min-replicas-to-write", "1"}, "CONFIG min-replicas-max-lag": []any{"min-replicas-max-lag", "7"},
		}}
		got, err := NewRedis(i).Inspect(t.Context(), time.Second)
		want := check.Inspection{
			Server: "valkey", Version: "9.1.2", Mode: "standalone", Role: "replica", RunID: "abc", History: "def", Uptime: 90 * time.Second,
			Persistence: check.Persistence{Log: "yes", Fsync: "everysec", Snapshots: "no"},
			Memory:      check.Memory{Used: 1000, Max: 5000, Policy: "allkeys-lru"},
			Replicas:    2,
			MinReplicas: &check.MinReplicas{ToWrite: 1, MaxLag: 7 * time.Second},
			RoundTrip:   10 * time.Millisecond,
			Clock:       &check.Clock{Offset: at.Sub(time.Unix(946684800, 0)) - 25*time.Millisecond, Error: 5 * time.Millisecond},
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got  %+v, %v, %v\nwant %+v, %v", got, got.Clock, err, want, want.Clock)
		}
	})
}

// If the client is not allowed to run a command, the corresponding fields are unknown, and Inspect
// returns no error.
func TestInspectWithoutFacts(t *testing.T) {
	i := &informer{t: t, replies: map[string]any{}}
	got, err := NewRedis(i).Inspect(t.Context(), time.Second)
	want := check.Inspection{Uptime: -1, Replicas: -1, Memory: check.Memory{Used: -1, Max: -1}, RoundTrip: got.RoundTrip}
	if err != nil || got.RoundTrip <= 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	for _, odd := range []any{nil, int64(1), "x", []any{}, []any{int64(1), "2"}, []any{"a", "b"}, map[string]any{}, []any{nil, nil}} {
		i.replies = map[string]any{"TIME": odd, "INFO": odd, "CONFIG save": odd, "CONFIG appendfsync": odd}
		got, err := NewRedis(i).Inspect(t.Context(), time.Second)
		if err != nil || got.Clock != nil || got.Version != "" || got.Server != "" || got.Persistence.Fsync != "" {
			t.Errorf("%v: got %+v, %v", odd, got, err)
		}
	}
}

// Inspect stops at the first command that times out. If the connection is closed instead, Inspect
// continues, because some proxies close the connection when they receive an unsupported command.
func TestInspectOfServerThatDoesNotAnswer(t *testing.T) {
	for _, test := range []struct{ failure, want error }{{NoAnswer(time.Second), ErrNoAnswer}, {ErrClosed, nil}} {
		i := &informer{t: t, replies: map[string]any{"TIME": []any{"1", "2"}, "INFO": test.failure, "CONFIG save": []any{"save", "60 1"}}}
		got, err := NewRedis(i).Inspect(t.Context(), time.Second)
		if !errors.Is(err, test.want) || got.Clock == nil || (got.Persistence.Snapshots == "60 1") != (test.want == nil) {
			t.Errorf("%v: got %+v, %v, want %v", test.failure, got, err, test.want)
		}
	}
}

func TestInspectWithOneOfTheReplicaSettings(t *testing.T) {
	for _, name := range []string{"min-replicas-to-write", "min-replicas-max-lag"} {
		i := &informer{t: t, replies: map[string]any{"CONFIG " + name: []any{name, "1"}}}
		if got, err := NewRedis(i).Inspect(t.Context(), 0); err != nil || got.MinReplicas != nil {
			t.Errorf("only %s: got %+v, %v, want unknown settings", name, got.MinReplicas, err)
		}
	}
}

func TestInspectOfDragonfly(t *testing.T) {
	i := &informer{t: t, replies: map[string]any{"INFO": "redis_version:7.4.0\r\ndragonfly_version:df-v1.30.0\r\n"}}
	if got, _ := NewRedis(i).Inspect(t.Context(), 0); got.Server != "dragonfly" || got.Version != "df-v1.30.0" {
		t.Errorf("got %s %s, want dragonfly df-v1.30.0", got.Server, got.Version)
	}
}

type rehashingInformer struct{ informer }

func (*rehashingInformer) Rehashes() bool { return true }

func TestInspectorRefusesGuardOnRing(t *testing.T) {
	for _, d := range []time.Duration{0, time.Second} {
		i := &rehashingInformer{}
		if err := guards("k", d)(NewRedis(i)); !errors.Is(err, ErrUnsupported) || len(i.sent) > 0 {
			t.Errorf("for %v: got %v and sent %q, want ErrUnsupported and no command", d, err, i.sent)
		}
	}
}

func TestDryRun(t *testing.T) {
	plain := Request{Op: Acquire, Name: "k", Value: "v", Expiry: time.Second, Timeout: time.Second}
	waits, fenced := plain, plain
	waits.Wait, fenced.Fenced = true, true
	nameless, odd := waits, fenced
	nameless.Name, odd.Name = "}", "}"
	const sha, shaLock = "EVALSHA inspect ", "EVALSHA inspectlock 1 k lock 0"
	moved := &ServerError{Message: "MOVED 1 a:1"}
	for _, test := range []struct {
		name    string
		try     func(r *Redis) error
		replies []any
		want    string // the error, or ""
		sent    []string
	}{
		{"allowed", dryRun(plain), []any{[]any{}}, "", []string{shaLock}},
		{"the server does not know the script", dryRun(plain), []any{noScript, []any{}}, "", []string{shaLock, "EVAL inspectlock 1 k lock 0"}},
		{"denied", dryRun(plain), []any{[]any{"SET", "DEL"}}, "NOPERM this user may not run SET, DEL", []string{shaLock}},
		{"refused", dryRun(plain), []any{moved}, "MOVED 1 a:1", []string{shaLock}},
		{"odd", dryRun(plain), []any{int64(1)}, `pool: inspect: unexpected reply "1"`, []string{shaLock}},
		{"queue", dryRun(waits), []any{[]any{}}, "", []string{sha + "2 k " + "k:redlatch:{k}:queue" + " queue 0"}},
		{"no queue", dryRun(nameless), nil, "a lock with this name cannot have helper keys", nil},
		{"fence", dryRun(fenced), []any{[]any{}}, "", []string{sha + "2 k " + "k:redlatch:{k}:fence" + " fence 0"}},
		{"no fence", dryRun(odd), nil, `pool: acquire: a lock named "}" cannot have a fencing token`, nil},
		{"guard", guards("k", 1500*time.Millisecond), []any{[]any{}}, "", []string{sha + "2 k {redlatch}:guard guard 1500"}},
		{"guard refuses", guards("", time.Second), []any{quarantine}, Quarantined(7 * time.Millisecond).Error(), []string{sha + "1 {redlatch}:guard guard 1000"}},
	} {
		server := &scripted{t: t, replies: test.replies}
		got := ""
		err := test.try(NewRedis(server))
		if err != nil {
			got = err.Error()
		}
		if got != test.want || !slices.Equal(server.got, test.sent) {
			t.Errorf("%s: got %q and sent %q, want %q and %q", test.name, got, server.got, test.want, test.sent)
		}
		if errors.Is(err, ErrQuarantined) != (test.name == "guard refuses") {
			t.Errorf("%s: got %v", test.name, err)
		}
	}
}

func dryRun(req Request) func(r *Redis) error {
	return func(r *Redis) error { return r.DryRun(context.Background(), req) }
}

func guards(name string, d time.Duration) func(r *Redis) error {
	return func(r *Redis) error { return r.Guard(context.Background(), time.Second, name, d) }
}
