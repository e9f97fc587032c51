package soak

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	toxiproxy "github.com/Shopify/toxiproxy/v2"
	"github.com/rs/zerolog"
)

const (
	// The port of a stopped proxy must stay free until the proxy restarts. This range therefore avoids both the
	// system's ephemeral ports and the ports of the Redis servers.
	minPort, maxPort = 12000, 19000

	attempts = 100 // how often newLink tries to find a free port
)

func init() { zerolog.SetGlobalLevel(zerolog.Disabled) } // some parts of toxiproxy use the global logger

// A link is a proxy between one client and one server.
type link struct {
	server string
	proxy  *toxiproxy.Proxy
	addr   string // the listen address; stored here because toxiproxy overwrites proxy.Listen on each start
}

// newLink starts a proxy for the server at the given address.
func newLink(server string) (*link, error) {
	var err error
	for range attempts {
		l := &link{server: server, addr: net.JoinHostPort("127.0.0.1", strconv.Itoa(minPort+rand.IntN(maxPort-minPort)))}
		l.replaceProxy()
		if err = l.proxy.Start(); err == nil {
			return l, nil
		}
	}
	return nil, fmt.Errorf("no port for a proxy: %w", err)
}

// replaceProxy gives the link a new proxy for l.addr that has no faults and does not listen yet.
func (l *link) replaceProxy() {
	api := toxiproxy.NewServer(toxiproxy.NewMetricsContainer(nil), zerolog.Nop()) // this API server is never started
	l.proxy = toxiproxy.NewProxy(api, l.addr, l.addr, l.server)
}

// refuse closes all connections and refuses new connections until accept is called.
func (l *link) refuse() error { l.proxy.Stop(); return nil }

// accept listens again, as soon as the port is free. A child process that is just starting has a copy of the closed
// listener until it executes its program.
func (l *link) accept() error {
	for deadline := time.Now().Add(faultLimit / 2); ; {
		err := l.proxy.Start()
		if !errors.Is(err, syscall.EADDRINUSE) || time.Now().After(deadline) {
			return err
		}
		time.Sleep(time.Millisecond) // the kernel does not announce a free port
	}
}

// A toxic is toxiproxy's description of a network fault. It affects either the requests or the replies.
type toxic struct {
	Name       string         `json:"name"`
	Type       string         `json:"type"`
	Stream     string         `json:"stream"`
	Attributes map[string]any `json:"attributes"`
}

func (l *link) add(t toxic) error {
	text, err := json.Marshal(t)
	if err != nil {
		return err
	}
	_, err = l.proxy.Toxics.AddToxicJson(strings.NewReader(string(text)))
	return err
}

// clear ends all network faults by replacing the proxy with a new one, which closes all connections. Removing the
// faults from the running proxy instead could hang if a connection broke at the same time.
func (l *link) clear() error {
	l.proxy.Stop()
	l.replaceProxy()
	return l.accept()
}

// both returns two toxics of the same type, one for each direction.
func both(kind string, attributes map[string]any) []toxic {
	return []toxic{requests(kind, attributes), replies(kind, attributes)}
}

func requests(kind string, attributes map[string]any) toxic {
	return toxic{"requests", kind, "upstream", attributes}
}

func replies(kind string, attributes map[string]any) toxic {
	return toxic{"replies", kind, "downstream", attributes}
}

// slowServer returns a toxic that delays either all requests or all replies for longer than any node timeout. Depending
// on the expiry of a lock, the answers arrive while the lock is valid, or after that.
func slowServer(r *rand.Rand, pace Pace) toxic {
	delay := pace.of(between(r, longestExpiry/timeoutShare, longestExpiry/2))
	attributes := map[string]any{"latency": delay.Milliseconds()}
	if r.IntN(2) == 0 {
		return requests("latency", attributes)
	}
	return replies("latency", attributes)
}

// randomToxics returns a random fault of the network, and its name.
func randomToxics(r *rand.Rand, pace Pace) (kind string, toxics []toxic) {
	ms := func(from, to time.Duration) int64 { return pace.of(between(r, from, to)).Milliseconds() }
	switch r.IntN(8) {
	case 0: // no data passes until the end of the fault, and then the connections are closed
		return "silence", both("timeout", map[string]any{"timeout": 0})
	case 1:
		return "lost requests", []toxic{requests("timeout", map[string]any{"timeout": 0})}
	case 2: // the server executes the commands, but the client receives no replies
		return "lost replies", []toxic{replies("timeout", map[string]any{"timeout": 0})}
	case 3: // delays data by up to 400 ms in each direction, multiplied by the pace
		latency := ms(5*time.Millisecond, 200*time.Millisecond)
		return "latency", both("latency", map[string]any{"latency": latency, "jitter": latency})
	case 4: // at 1 KB/s, a command takes 0.1 to 0.2 s
		return "bandwidth", both("bandwidth", map[string]any{"rate": 1})
	case 5:
		return "reset", both("reset_peer", map[string]any{"timeout": ms(0, 100*time.Millisecond)})
	case 6: // the connection breaks, often within a reply
		return "truncation", []toxic{replies("limit_data", map[string]any{"bytes": 1 + r.IntN(100)})}
	default:
		return "slices", both("slicer", map[string]any{"average_size": 4, "size_variation": 2, "delay": 200})
	}
}
