package protocol

import (
	"context"
	_ "embed" // for go:embed
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/driver/role"
)

// An Inspector is a Pool that can report the state of its node, and test which features the node
// supports. The methods do not change any lock, and are safe for concurrent use. If a timeout is 0,
// only ctx limits the time.
type Inspector interface {
	Asker

	// Inspect returns information about the node, such as its version and its memory. If the node
	// does not report some of this information, Inspect marks the corresponding fields as unknown
	// (see [check.Inspection]) and returns no error.
	//
	// The timeout applies to each command that Inspect sends. If the node does not reply in time,
	// Inspect stops. It then returns an error together with the information that it has already
	// received.
	Inspect(ctx context.Context, timeout time.Duration) (check.Inspection, error)

	// DryRun tests whether the node would serve req, but does not acquire the lock. The operation
	// of req must be Acquire. DryRun returns nil if this client is allowed to acquire, extend and
	// release the lock. The result does not depend on whether another client holds the lock. If the
	// node would refuse the request, DryRun returns the same kind of error as Ask.
	//
	// If req.Wait is set, DryRun instead tests whether the node supports a wait queue for the lock.
	// If req.Fenced is set, DryRun instead tests whether the node issues fencing tokens for the
	// lock. If req.CheckMemory is set, DryRun instead tests whether the node is about to evict the lock.
	DryRun(ctx context.Context, req Request) error

	// Guard tests whether the restart guard would now allow a request with Request.Guard set to d.
	// It returns nil if the request would be allowed. If the restart guard still refuses new locks,
	// the error matches [ErrQuarantined].
	//
	// The restart guard measures how long the node has run without losing data. The measurement
	// starts with the first call of Guard, or with the first request that sets Request.Guard. If d
	// is 0, the call only tests whether the restart guard is supported, and does not start the
	// measurement.
	//
	// The name argument can be empty. If it is not, it must be the name of a lock that this client
	// is allowed to access. A Redis Cluster refuses a name in another slot than the guard's record.
	Guard(ctx context.Context, timeout time.Duration, name string, d time.Duration) error
}

var _ Inspector = (*Redis)(nil)

// clockReadings is the number of times that Inspect reads the server's clock. The reading with the
// shortest round trip is the most precise.
const clockReadings = 3

//go:embed scripts/inspect.lua
var inspectText string

//go:embed scripts/inspectlock.lua
var inspectLockText string

//go:embed scripts/denied.lua
var deniedText string

var (
	inspectScript     = script(role.Repeatable, "2a981ac215f40bf13b7acb8501ccc1494f5971c9", infoFieldText+guardText+deniedText+inspectText)
	inspectLockScript = script(role.Repeatable, "4a68ce0cfbb6a67cd865b580b6995d25f9ea04f5", deniedText+inspectLockText)
)

// Inspect implements [Inspector].
func (r *Redis) Inspect(ctx context.Context, timeout time.Duration) (check.Inspection, error) {
	i := inspecting{redis: r, ctx: ctx, timeout: timeout, Inspection: check.Inspection{
		Uptime: -1, Replicas: -1, Memory: check.Memory{Used: -1, Max: -1},
	}}
	i.clock()
	i.info()
	i.config()
	return i.Inspection, i.err
}

// InspectMaster is like Inspect for the master of a Redis Cluster that stores the named lock. If the
// driver cannot name that master, InspectMaster is the same as Inspect, which asks any server.
func (r *Redis) InspectMaster(ctx context.Context, timeout time.Duration, name string) (check.Inspection, error) {
	added, shards, _ := r.locate(ctx, Request{Name: name, Timeout: timeout})
	for _, shard := range shards {
		master := NewRedis(shard)
		if master.inspect(ctx, timeout, "lock", []any{added + name}, 0) == nil { // the others reply MOVED
			return master.Inspect(ctx, timeout)
		}
	}
	return r.Inspect(ctx, timeout)
}

// inspecting holds the state of a running Inspect.
type inspecting struct {
	redis   *Redis
	ctx     context.Context
	timeout time.Duration
	err     error // the error of the first command without a reply; no command is sent after that
	check.Inspection
}

// ask sends a command and returns the reply, or nil if the server refuses the command. It returns
// false if no reply has arrived. A closed connection does not set i.err, so the inspection
// continues. The reason is that some proxies close the connection when they receive an unsupported
// command.
func (i *inspecting) ask(args ...any) (reply any, answered bool) {
	if i.err != nil {
		return nil, false
	}
	c := conversation{redis: i.redis, ctx: i.ctx, start: time.Now(), Request: Request{Timeout: i.timeout}}
	reply, err := c.do(args...)
	if err == nil || refusedWith(err, "") {
		return reply, true
	}
	if !errors.Is(err, ErrClosed) {
		i.err = err
	}
	return nil, false
}

// clock reads the server's clock and measures the round trip.
func (i *inspecting) clock() {
	for range clockReadings {
		before := time.Now()
		reply, answered := i.ask("TIME")
		took := time.Since(before)
		if answered && (i.RoundTrip == 0 || took < i.RoundTrip) {
			i.RoundTrip = max(took, 1)
			if at, ok := timeOf(reply); ok {
				i.Clock = &check.Clock{Offset: at.Sub(before.Add(took / 2).Round(0)), Error: (took + 1) / 2}
			}
		}
	}
}

// timeOf converts the reply to the TIME command into a time.Time.
func timeOf(reply any) (time.Time, bool) {
	r, _ := reply.([]any)
	if len(r) != 2 {
		return time.Time{}, false
	}
	s, _ := r[0].(string)
	us, _ := r[1].(string)
	seconds, err1 := strconv.ParseInt(s, 10, 64)
	microseconds, err2 := strconv.ParseInt(us, 10, 64)
	return time.Unix(seconds, microseconds*1000), err1 == nil && err2 == nil
}

// info reads the information that the command INFO returns.
func (i *inspecting) info() {
	reply, _ := i.ask("INFO")
	text, _ := reply.(string)
	fields := make(map[string]string)
	for line := range strings.Lines(text) {
		if name, value, found := strings.Cut(strings.TrimSpace(line), ":"); found {
			fields[name] = value
		}
	}
	i.Server, i.Version = "redis", fields["redis_version"]
	for _, server := range []string{"valkey", "dragonfly"} { // both also report a redis_version
		if v := fields[server+"_version"]; v != "" {
			i.Server, i.Version = server, v
		}
	}
	if i.Version == "" {
		i.Server = ""
	}
	i.Mode = fields["redis_mode"]
	if fields["cluster_enabled"] == "1" {
		i.Mode = "cluster"
	}
	if i.Mode == "" {
		i.Mode = fields["server_mode"]
	}
	i.Role = fields["role"]
	if i.Role == "slave" {
		i.Role = "replica"
	}
	i.RunID, i.History = fields["run_id"], fields["master_replid"]
	if n, ok := numberOf(fields["uptime_in_seconds"]); ok {
		i.Uptime = ttlOf(n * 1000)
	}
	if n, ok := numberOf(fields["connected_slaves"]); ok {
		i.Replicas = int(n)
	}
	switch fields["aof_enabled"] {
	case "0":
		i.Persistence.Log = "no"
	case "1":
		i.Persistence.Log = "yes"
	}
	if n, ok := numberOf(fields["used_memory"]); ok {
		i.Memory.Used = n
	}
	if n, ok := numberOf(fields["maxmemory"]); ok {
		i.Memory.Max = n
	}
	i.Memory.Policy = fields["maxmemory_policy"]
}

func numberOf(text string) (int64, bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && n >= 0
}

// config reads the settings that the command INFO does not return.
func (i *inspecting) config() {
	get := func(name string) (string, bool) {
		reply, _ := i.ask("CONFIG", "GET", name)
		var value any
		switch reply := reply.(type) {
		case []any:
			if len(reply) == 2 {
				value = reply[1]
			}
		case map[any]any: // from client libraries that use RESP3
			value = reply[name]
		case map[string]any:
			value = reply[name]
		}
		text, ok := value.(string)
		return text, ok
	}
	if save, ok := get("save"); ok {
		i.Persistence.Snapshots = save
		if save == "" {
			i.Persistence.Snapshots = "no"
		}
	}
	if fsync, ok := get("appendfsync"); ok && i.Persistence.Log == "yes" {
		i.Persistence.Fsync = fsync
	}
	number := func(name string) (int64, bool) {
		text, _ := get(name)
		return numberOf(text)
	}
	if replicas, ok := number("min-replicas-to-write"); ok {
		if seconds, ok := number("min-replicas-max-lag"); ok {
			i.MinReplicas = &check.MinReplicas{ToWrite: int(replicas), MaxLag: ttlOf(seconds * 1000)}
		}
	}
	if i.Mode == "cluster" {
		if milliseconds, ok := number("cluster-node-timeout"); ok {
			i.ClusterTimeout = ttlOf(milliseconds)
		}
	}
}

// DryRun implements [Inspector].
func (r *Redis) DryRun(ctx context.Context, req Request) error {
	if err := req.Validate(); err != nil {
		return err
	}
	feature, keys := "lock", []any{req.Name}
	switch {
	case req.CheckMemory:
		return r.inspectMemory(ctx, req.Timeout, req.Name)
	case req.Wait && HasHelperKeys(req.Name):
		feature, keys = queueKind, append(keys, helperKey(req.Name, queueKind))
	case req.Wait, req.Fenced && !CanFence(req.Name):
		return NotSent(errNoHelperKeys)
	case req.Fenced:
		feature, keys = fenceKind, append(keys, counterKey(req.Name))
	}
	return r.inspect(ctx, req.Timeout, feature, keys, 0)
}

var errNoHelperKeys = errors.New("a lock with this name cannot have helper keys")

// Guard implements [Inspector]. If the client moves names between servers (see [Rehasher]), Guard
// sends nothing, and the error matches [ErrUnsupported].
func (r *Redis) Guard(ctx context.Context, timeout time.Duration, name string, d time.Duration) error {
	if r.Rehashes() {
		return errGuardOnRing
	}
	keys := []any{name, guardKey}
	if name == "" {
		keys = keys[1:]
	}
	return r.inspect(ctx, timeout, "guard", keys, d)
}

// inspect runs a script that tests whether the server allows the given feature. It returns an
// error if the server does not allow the feature.
func (r *Redis) inspect(ctx context.Context, timeout time.Duration, feature string, keys []any, guard time.Duration) error {
	c := conversation{redis: r, ctx: ctx, start: time.Now(), Request: Request{Timeout: timeout}}
	s := &inspectScript
	if feature == "lock" {
		s = &inspectLockScript
	}
	command := append([]any{"EVALSHA", s.hash, int64(len(keys))}, keys...)
	reply, err := c.eval(s, append(command, feature, guard.Milliseconds()))
	if refusal := guardRefusal(reply); refusal != nil {
		return refusal
	}
	denied, ok := reply.([]any)
	switch {
	case refusedWith(err, "QUARANTINE"):
		return quarantined(err)
	case err != nil:
		return err
	case !ok:
		return fmt.Errorf("pool: inspect: unexpected reply %.100q", fmt.Sprint(reply))
	case len(denied) == 0:
		return nil
	}
	names := make([]string, len(denied))
	for i, name := range denied {
		names[i] = fmt.Sprint(name)
	}
	return &ServerError{Message: "NOPERM this user may not run " + strings.Join(names, ", ")}
}
