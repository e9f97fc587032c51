package protocoltest

import (
	"bufio"
	"context"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/waitqueue"
	"github.com/redlatch/redlatch/pool/memory"
)

// A Server is a simple Redis server for testing drivers. It supports the requests of package protocol,
// the connection handshakes of common client libraries, and subscriptions to channels. It stores
// keys in a [memory.Node].
type Server struct {
	addr string
	node *memory.Node

	mu       sync.Mutex
	loaded   map[string]string           // the names of the scripts that were sent in full, by hash; guarded by mu
	counts   map[string]int              // the number of received commands, by name; guarded by mu
	answers  map[string]string           // the fixed replies, by the name of the command; guarded by mu
	refusal  string                      // the error reply to scripts with helper keys; guarded by mu
	sessions map[net.Conn]*session       // guarded by mu
	queues   map[string]*waitqueue.Queue // the wait queues, by their keys; guarded by mu
}

func newServer() *Server {
	return &Server{
		node:     memory.New(),
		loaded:   make(map[string]string),
		counts:   make(map[string]int),
		answers:  make(map[string]string),
		sessions: make(map[net.Conn]*session),
		queues:   make(map[string]*waitqueue.Queue),
	}
}

// NewServer starts a server on a free port of 127.0.0.1. The server stops when the test ends.
func NewServer(t testing.TB) *Server {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := newServer()
	s.addr = listener.Addr().String()
	t.Cleanup(func() {
		listener.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		for conn := range s.sessions {
			conn.Close()
		}
	})
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go s.serve(s.open(conn))
		}
	}()
	return s
}

func (s *Server) open(conn net.Conn) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := newSession(conn)
	s.sessions[conn] = c
	return c
}

func (s *Server) serve(c *session) {
	defer func() {
		c.conn.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.sessions, c.conn)
	}()
	r := bufio.NewReader(c.conn)
	for {
		args, err := readCommand(r)
		if err != nil {
			return
		}
		if len(args) == 0 {
			continue
		}
		if err := s.answer(c, args); err != nil || args[0] == "QUIT" {
			return
		}
	}
}

// Addr returns the address of the server as host:port.
func (s *Server) Addr() string { return s.addr }

// Count returns how many times the server has received the given command. The name of the command
// must be in upper case.
func (s *Server) Count(command string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts[command]
}

// Answer makes the server send a fixed reply to the given command. The name of the command must be
// in upper case. The reply must be in the format of the Redis protocol, such as "-NOPERM no
// permissions" or ":0". If the reply is empty, the server no longer sends a fixed reply, and
// executes the command.
func (s *Server) Answer(command, reply string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[command] = reply
}

// RefuseHelperKeys makes the server refuse all scripts with more than one key. The argument is the
// text of the error reply, such as "TRYAGAIN Multiple keys request". If it is empty, the server no
// longer refuses these scripts.
func (s *Server) RefuseHelperKeys(refusal string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refusal = refusal
}

// minWords gives the minimum length of each command, counting its name and its arguments. A script
// has at least one key and one argument.
var minWords = map[string]int{"SET": 3, "EVAL": 5, "EVALSHA": 5, "SUBSCRIBE": 2, "PUBLISH": 3, "PUBSUB": 3}

// answer executes a command and writes the reply. It holds s.mu until the reply is written, so that
// a subscriber receives the confirmation of its subscription before the first message.
func (s *Server) answer(c *session, args []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return c.write(s.reply(c, args))
}

func (s *Server) reply(c *session, args []string) string {
	args[0] = strings.ToUpper(args[0])
	s.counts[args[0]]++
	if reply := s.answers[args[0]]; reply != "" {
		return reply + "\r\n"
	}
	if len(args) < minWords[args[0]] {
		return fmt.Sprintf("-ERR wrong number of arguments for '%s' command\r\n", strings.ToLower(args[0]))
	}
	if reply, done := s.pubsub(c, args); done {
		return reply
	}
	switch args[0] {
	case "PING":
		return "+PONG\r\n"
	case "HELLO":
		return c.hello(args)
	case "CLIENT", "ASKING", "QUIT":
		return "+OK\r\n"
	case "CLUSTER":
		return "-ERR This instance has cluster support disabled\r\n"
	case "COMMAND":
		return "*0\r\n" // a go-redis Ring asks each server which commands it supports
	case "SET":
		return s.set(args)
	case "EVAL":
		for name, script := range protocol.Scripts() {
			if args[1] == script.Text {
				s.loaded[script.Hash], args[1] = name, script.Hash
			}
		}
		fallthrough
	case "EVALSHA":
		keys, err := strconv.Atoi(args[2])
		if err != nil || keys < 1 || keys > len(args)-3 {
			return "-ERR Number of keys can't be greater than number of args\r\n"
		}
		if keys > 1 && s.refusal != "" {
			return "-" + s.refusal + "\r\n"
		}
		return s.lookOrScript(s.loaded[args[1]], keys, args[3:])
	}
	return "-ERR unknown command\r\n"
}

// hello replies to the HELLO command, and switches to the requested version of the protocol.
func (c *session) hello(args []string) string {
	begin := "*6\r\n"
	proto := "2"
	c.push = "*"
	if len(args) > 1 && args[1] == "3" {
		begin, proto = "%3\r\n", "3"
		c.push = ">"
	}
	return begin + "+server\r\n+redis\r\n+version\r\n+7.0.0\r\n+proto\r\n:" + proto + "\r\n"
}

// set executes the command SET. It accepts the options in any order, and the time to live in
// seconds or milliseconds.
func (s *Server) set(args []string) string {
	req := protocol.Request{Op: protocol.Acquire, Name: args[1], Value: args[2]}
	for i, arg := range args {
		switch unit := strings.ToUpper(arg); {
		case i < 3 || i+1 == len(args):
		case unit == "PX":
			req.Expiry = duration(args[i+1], time.Millisecond)
		case unit == "EX":
			req.Expiry = duration(args[i+1], time.Second)
		}
	}
	if req.Expiry <= 0 {
		return "-ERR invalid expire time in 'set' command\r\n"
	}
	if err := req.Validate(); err != nil { // Redis accepts an empty value, but a node does not
		return fmt.Sprintf("-ERR %v\r\n", err)
	}
	if s.ask(req).State == protocol.Yes {
		return "+OK\r\n"
	}
	return "$-1\r\n"
}

// duration returns the given number of units as a Duration. It returns 0 if the text is not a valid
// number.
func duration(number string, unit time.Duration) time.Duration {
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil || n < 0 || n > int64(math.MaxInt64/unit) {
		return 0
	}
	return time.Duration(n) * unit
}

func (s *Server) ask(req protocol.Request) protocol.Answer {
	a, err := s.node.Ask(context.Background(), req)
	if err != nil {
		panic(err)
	}
	return a
}

// script does the same as the Lua script with the given name. The first elements of args are the
// keys.
func (s *Server) script(name string, keys int, args []string) string {
	if around, inner, ok := strings.Cut(name, "+"); ok {
		return s.withFenceOrGuard(around, inner, keys, args)
	}
	switch name {
	case "set":
		return s.setInScript(args)
	case "wait", "claim":
		return s.wait(keys, args)
	case "handover":
		if keys == 1 && len(args) == 6 { // see uncontended.lua
			keys, args = 2, append([]string{args[0], args[0] + args[5]}, args[1:5]...)
		}
		return s.handOver(keys, args)
	case "retain":
		return s.retain(keys, args)
	case "check":
		if keys == 2 {
			return s.checkAndLeave(args)
		}
	}
	op, ok := map[string]protocol.Op{"acquire": protocol.Acquire, "extend": protocol.Extend, "release": protocol.Release, "check": protocol.Check}[name]
	if !ok {
		return "-NOSCRIPT No matching script. Please use EVAL.\r\n"
	}
	return s.runWithoutQueue(protocol.Request{Op: op, Explain: true}, args)
}

// runWithoutQueue does the same as acquire.lua, extend.lua, release.lua or check.lua.
func (s *Server) runWithoutQueue(req protocol.Request, args []string) string {
	req.Name, req.Value = args[0], args[1]
	if len(args) > 2 {
		req.Expiry = duration(args[2], time.Millisecond)
		req.Lengthen = req.Op == protocol.Check
	}
	if err := req.Validate(); err != nil {
		return fmt.Sprintf("-ERR %v\r\n", err)
	}
	a := s.ask(req)
	switch n, op := number(a.State), req.Op; {
	case op == protocol.Extend, op == protocol.Release:
		return fmt.Sprintf(":%d\r\n", n)
	case op == protocol.Acquire:
		return fmt.Sprintf("*3\r\n:%d\r\n:%d\r\n%s", n, a.TTL.Milliseconds(), bulk(a.Owner))
	default:
		return fmt.Sprintf("*2\r\n:%d\r\n:%d\r\n", n, a.TTL.Milliseconds())
	}
}

func number(s protocol.State) int {
	return map[protocol.State]int{protocol.Yes: 1, protocol.Other: 0, protocol.Absent: -1}[s]
}
