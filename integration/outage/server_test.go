package outage

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/protocol"
)

// An outage is a way in which a server is away.
type outage string

const (
	refusing outage = "restart"         // connections are closed, and dials are refused
	dropping outage = "dropped packets" // connections are closed, and dials hang
	proxied  outage = "behind a proxy"  // connections are closed, and new ones are silent
	loading  outage = "loading"         // connections are closed, and new ones receive LOADING
	stalling outage = "stall"           // connections and scripts remain, but commands wait
)

// A distantServer grants each lock and each renewal after a round trip. It opens no socket, so it works in virtual time.
type distantServer struct {
	roundTrip time.Duration

	mu        sync.Mutex // guards the fields below
	conns     []net.Conn
	hasScript bool
	outage    outage
	back      time.Time // when the outage ends
}

// leave begins an outage of the given length.
func (s *distantServer) leave(how outage, length time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.outage = how
	s.back = time.Now().Add(length)
	if how == stalling {
		return
	}
	s.hasScript = false
	for _, conn := range s.conns {
		conn.Close()
	}
}

// left returns how long the server is still away in the given way, or 0.
func (s *distantServer) left(how outage) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.outage != how {
		return 0
	}
	return max(time.Until(s.back), 0)
}

func (s *distantServer) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	select {
	case <-ctx.Done():
		return nil, &net.OpError{Op: "dial", Err: ctx.Err()}
	case <-time.After(s.left(dropping) + nearby):
	}
	if s.left(refusing) > 0 {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	near, far := net.Pipe()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns = append(s.conns, far)
	go s.serve(far)
	return near, nil
}

// serve answers commands until the connection is closed.
func (s *distantServer) serve(conn net.Conn) {
	commands := redis.NewConn(conn, 0, 0) // a command has the format of a reply
	for {
		args, err := redis.Strings(commands.Receive())
		if err != nil {
			return
		}
		<-time.After(s.left(proxied) + s.left(stalling) + s.roundTrip)
		command := strings.ToUpper(args[0])
		if command == "BLPOP" {
			timeout, _ := time.ParseDuration(args[2] + "s")
			<-time.After(timeout)
		}
		io.WriteString(conn, s.reply(command, args[1:])+"\r\n")
	}
}

func (s *distantServer) reply(command string, args []string) string {
	if s.left(loading) > 0 {
		return "-LOADING Redis is loading the dataset in memory"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch command {
	case "BLPOP":
		return "$-1"
	case "EVAL":
		s.hasScript = true
		return success(args[0])
	case "EVALSHA":
		if s.hasScript {
			return success(args[0])
		}
		return "-NOSCRIPT No matching script"
	}
	return "-ERR unknown command"
}

var acquire = protocol.Scripts()["look+set"]

// success returns the reply of the script with the given text or hash. An acquire finds a server that has been running for a day.
func success(script string) string {
	if script != acquire.Hash && script != acquire.Text {
		return ":1"
	}
	const seen = "0123456789 0123456789 0 standalone 86400 0 0"
	return fmt.Sprintf("*2\r\n:1\r\n$%d\r\n%s", len(seen), seen)
}
