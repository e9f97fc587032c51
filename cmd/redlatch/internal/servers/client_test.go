package servers

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
)

// deployments are the kinds of URLs. A parameter can be appended to each of them.
var deployments = map[string]string{
	"plain":    "redis://server:1?",
	"Sentinel": "redis://sentinel:1?master_name=m&",
	"Cluster":  "redis://server:1?cluster=true&",
}

// A network simulates a server, which is also a Sentinel and a Cluster. It works in virtual time. The host "hung"
// accepts connections, but never answers.
type network struct {
	dial   time.Duration            // how long connecting takes
	delays map[string]time.Duration // how long each command takes
	closed chan struct{}

	mu       sync.Mutex
	commands []string // guarded by mu
}

// open returns a configuration whose only server is in n.
func (n *network) open(t *testing.T, address string, nodeTimeout time.Duration) *Configuration {
	t.Helper()
	c := &Configuration{nodeTimeout: nodeTimeout}
	var err error
	if c.from, err = c.add(address, Access{}); err != nil {
		t.Fatal(err)
	}
	n.closed = make(chan struct{})
	c.Servers[0].options.Dialer = func(ctx context.Context, _, address string) (net.Conn, error) {
		select {
		case <-after(n.dial):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		client, server := net.Pipe()
		if strings.HasPrefix(address, "hung:") {
			go io.Copy(io.Discard, server)
		} else {
			go n.serve(server)
		}
		return client, nil
	}
	c.createClients(Access{})
	t.Cleanup(func() {
		close(n.closed)
		c.Close()
		time.Sleep(time.Hour) // lets the goroutines of go-redis end
	})
	return c
}

func (n *network) serve(conn net.Conn) {
	defer conn.Close()
	for in := bufio.NewReader(conn); ; {
		var args []string
		var count, size int
		if _, err := fmt.Fscanf(in, "*%d\n", &count); err != nil {
			return
		}
		for range count {
			fmt.Fscanf(in, "$%d\n", &size)
			arg := make([]byte, size+2)
			io.ReadFull(in, arg)
			args = append(args, strings.ToLower(string(arg[:size])))
		}
		n.mu.Lock()
		n.commands = append(n.commands, args[0])
		n.mu.Unlock()
		select {
		case <-after(n.delays[args[0]]):
		case <-n.closed:
			return
		}
		reply := "-ERR unknown command\r\n"
		switch args[0] {
		case "get", "ping":
			reply = "+ok\r\n"
		case "sentinel":
			if reply = "*0\r\n"; args[1] == "get-master-addr-by-name" {
				reply = "*2\r\n+server\r\n+1\r\n"
			}
		case "cluster":
			reply = "*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n+server\r\n:1\r\n"
			if args[1] == "shards" {
				reply = "*1\r\n*4\r\n+slots\r\n*2\r\n:0\r\n:16383\r\n+nodes\r\n" +
					"*1\r\n*8\r\n+endpoint\r\n+server\r\n+port\r\n:1\r\n+role\r\n+master\r\n+health\r\n+online\r\n"
			}
		}
		go io.WriteString(conn, reply) // a pipe has no buffer, and the client might not read yet
	}
}

// get sends a command with the given timeout, which can be 0. It returns how long the command took.
func get(c *Configuration, timeout time.Duration) (time.Duration, error) {
	ctx, start := context.Background(), time.Now()
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	err := c.Servers[0].client.Get(ctx, "key").Err()
	return time.Since(start), err
}

func TestClientTimeouts(t *testing.T) {
	const s, never = time.Second, 30 * time.Minute
	tests := []struct {
		name, parameter       string
		nodeTimeout, deadline time.Duration
		dial, answer          time.Duration
		ok                    bool
		least, most           time.Duration // a Cluster client tries four times, and a Sentinel client dials three times
	}{
		{"late renewal", "", 0, 20 * s, 0, 19 * s, true, 19 * s, 19 * s},
		{"no answer", "", 0, 20 * s, 0, never, false, 20 * s, 20 * s},
		{"no deadline", "", 0, 0, 0, never, false, 3 * s, 13 * s},
		{"no connection", "", 0, 20 * s, never, 0, false, 3 * s, 9 * s},
		{"long node timeout", "", 15 * s, 15 * s, 4 * s, 0, true, 4 * s, 12 * s},
		{"read_timeout", "read_timeout=100ms", 0, 20 * s, 0, never, false, s / 10, s},
		{"read_timeout beyond the deadline", "read_timeout=60", 0, 2 * s, 0, never, false, 2 * s, 2 * s},
		{"read_timeout turned off", "read_timeout=-1", 0, 20 * s, 0, 19 * s, true, 19 * s, 19 * s},
		{"dial_timeout", "dial_timeout=100ms", 0, 20 * s, never, 0, false, s / 10, s / 10},
		{"long dial_timeout", "dial_timeout=15", 0, 20 * s, 4 * s, 0, true, 4 * s, 12 * s},
		{"dial_timeout turned off", "dial_timeout=0", 0, 20 * s, s / 2, 0, true, s / 2, 2 * s},
	}
	for kind, address := range deployments {
		for _, test := range tests {
			t.Run(kind+"/"+test.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := &network{dial: test.dial, delays: map[string]time.Duration{"get": test.answer}}
					took, err := get(n.open(t, address+test.parameter, test.nodeTimeout), test.deadline)
					if (err == nil) != test.ok || took < test.least || took > test.most {
						t.Errorf("got %v after %v, want success %v after %v to %v", err, took, test.ok, test.least, test.most)
					}
				})
			})
		}
	}
}

// Go-redis loads the slots of a Cluster without a deadline. A hung server must not block that for good.
func TestSlotsHaveDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{delays: map[string]time.Duration{"cluster": time.Minute}}
		if took, err := get(n.open(t, deployments["Cluster"], 0), 0); err == nil || took != Patience(0) {
			t.Errorf("got %v after %v, want an error after %v", err, took, Patience(0))
		}
	})
}

func TestHungSentinel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{delays: map[string]time.Duration{"hello": 10 * time.Millisecond}}
		if took, err := get(n.open(t, deployments["Sentinel"]+"addr=hung:1", 0), Patience(0)); err != nil {
			t.Errorf("got %v after %v, want an answer from the master", err, took)
		}
	})
}

// On a distant server, each further command would use up a part of the first request's time.
func TestFirstRequestIsShort(t *testing.T) {
	for kind, want := range map[string][]string{
		"plain":    {"hello", "get"},
		"Sentinel": {"hello", "sentinel", "sentinel", "hello", "hello", "get"},
		"Cluster":  {"hello", "cluster", "get"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &network{}
			_, err := get(n.open(t, deployments[kind], 0), time.Second)
			n.mu.Lock()
			defer n.mu.Unlock()
			got := slices.DeleteFunc(slices.Clone(n.commands), func(name string) bool { return name == "subscribe" }) // not awaited
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%s: got %v and the commands %q, want %q", kind, err, got, want)
			}
		})
	}
}

// timeoutsOf returns the timeouts of the client that sends the commands.
func timeoutsOf(t *testing.T, client redis.UniversalClient) string {
	t.Helper()
	var own atomic.Pointer[redis.Client]
	switch c := client.(type) {
	case *redis.Client:
		own.Store(c)
	case *redis.ClusterClient:
		if err := c.ForEachMaster(t.Context(), func(_ context.Context, c *redis.Client) error { own.Store(c); return nil }); err != nil {
			t.Fatal(err)
		}
	}
	o := own.Load().Options()
	return fmt.Sprint(o.DialTimeout, o.ReadTimeout, o.WriteTimeout, o.PoolTimeout, o.ConnMaxIdleTime, o.ConnMaxLifetime, o.ConnMaxLifetimeJitter)
}

func TestTimeoutsInURL(t *testing.T) {
	for kind, address := range deployments {
		for parameters, want := range map[string]string{
			"": "3s 0s 3s 1h0m0s 30m0s 0s 0s",
			"dial_timeout=1&read_timeout=2&write_timeout=3500ms&pool_timeout=4&conn_max_idle_time=5&conn_max_lifetime=7&conn_max_lifetime_jitter=6": "1s 2s 3.5s 4s 5s 7s 6s",
			"idle_timeout=5&max_conn_age=7": "3s 0s 3s 1h0m0s 5s 7s 0s",
			"dial_timeout=-1&read_timeout=0&write_timeout=-2&pool_timeout=0&idle_timeout=0&max_conn_age=0": "3s 0s 3s 1h0m0s -1ns 0s 0s",
		} {
			if kind == "Sentinel" && strings.HasPrefix(want, "3s ") {
				want = "9s" + want[2:]
			}
			synctest.Test(t, func(t *testing.T) {
				if got := timeoutsOf(t, new(network).open(t, address+parameters, 0).Servers[0].client); got != want {
					t.Errorf("%s with %q: got %s, want %s", kind, parameters, got, want)
				}
			})
		}
		if _, err := New(address+"read_timeout=soon", Access{}); err == nil || !strings.Contains(err.Error(), "invalid read_timeout duration") {
			t.Errorf("%s: got %v, want an error that names read_timeout", kind, err)
		}
	}
}

func TestShorterTimeoutOfTwoURLs(t *testing.T) {
	c, err := NewJoint("redis://a:1?dial_timeout=1&read_timeout=9&write_timeout=4", "redis://a:1?dial_timeout=9&read_timeout=2&pool_timeout=5", Access{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got, want := timeoutsOf(t, c.Servers[0].client), "1s 2s 4s 5s 30m0s 0s 0s"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// after is like [time.After], but creates no timer that is due at once: in virtual time, that can crash the race detector.
func after(d time.Duration) <-chan time.Time {
	if d > 0 {
		return time.After(d)
	}
	due := make(chan time.Time, 1)
	due <- time.Now()
	return due
}
