package protocoltest

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// A Proxy forwards connections from a driver to a server, and simulates failures of the network. It
// listens on 127.0.0.1, and is closed when the test ends.
type Proxy struct {
	addr string

	mu          sync.Mutex
	server      string             // the address of the server for new connections; guarded by mu
	listener    net.Listener       // nil while the proxy refuses connections; guarded by mu
	links       map[*link]struct{} // guarded by mu
	stopped     chan struct{}      // closed by Resume; nil if the proxy is not stopped; guarded by mu
	dropReplies bool               // replies are dropped; guarded by mu
	redis6      bool               // a replica words its errors like Redis 6; guarded by mu
	dropped     int                // the number of dropped replies; guarded by mu
	handshake   time.Duration      // the delay before a new connection carries data; guarded by mu
}

// A link consists of a client's connection to the proxy and the proxy's connection to the server.
type link struct {
	client, server net.Conn
	replied        chan struct{} // closed when the server has sent its last reply
	replica        bool          // the proxy answers commands like a replica; guarded by Proxy.mu
	dead           bool          // the proxy discards all data; guarded by Proxy.mu
}

// NewProxy starts a proxy for the server at the given host:port.
func NewProxy(t testing.TB, server string) *Proxy {
	p := &Proxy{addr: UnusedAddr(t), server: server, links: make(map[*link]struct{})}
	for try := 1; ; try++ { // another process can take the port first
		err := p.listen()
		if err == nil {
			break
		}
		if try == 10 {
			t.Fatal(err)
		}
		p.addr = UnusedAddr(t)
	}
	t.Cleanup(func() {
		p.Resume()
		p.Refuse()
	})
	return p
}

// Addr returns the address of the proxy as host:port.
func (p *Proxy) Addr() string { return p.addr }

// Stop makes the proxy stop forwarding in both directions. Connections stay open, and the proxy
// accepts new connections. It then behaves like a server whose process is stopped.
func (p *Proxy) Stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped == nil {
		p.stopped = make(chan struct{})
	}
}

// Resume ends the effect of Stop. The proxy then forwards everything that it has received in the
// meantime.
func (p *Proxy) Resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped != nil {
		close(p.stopped)
		p.stopped = nil
	}
}

// DropReplies sets whether the proxy drops the replies of the server. When the proxy drops a reply,
// it also closes the connection. The server has then executed the command, but the client has not
// received the reply.
func (p *Proxy) DropReplies(drop bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dropReplies, p.dropped = drop, 0
}

// droppedReplies returns the number of dropped replies since the last call of DropReplies.
func (p *Proxy) droppedReplies() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dropped
}

// open returns the number of connections.
func (p *Proxy) open() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.links)
}

// Cut closes all current connections, as servers do with idle connections.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links {
		l.client.Close()
		l.server.Close()
	}
}

// DropSilently makes the proxy discard all further data on the current connections, without closing
// them. A NAT gateway does that with idle connections. New connections work.
func (p *Proxy) DropSilently() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links {
		l.dead = true
	}
}

// DelayHandshakes makes each new connection wait for the duration d before it forwards any data.
func (p *Proxy) DelayHandshakes(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handshake = d
}

// Demote simulates a server that becomes a replica. On existing connections, the proxy refuses
// commands with a READONLY error, as a replica would. It forwards new connections to the server.
func (p *Proxy) Demote() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links {
		l.replica = true
	}
}

// imitateRedis6 makes demoted connections refuse scripts in the wording of Redis 6.
func (p *Proxy) imitateRedis6() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.redis6 = true
}

// Redirect makes the proxy forward new connections to another server. Existing connections are not
// affected.
func (p *Proxy) Redirect(server string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.server = server
}

// Refuse closes all connections and refuses new ones.
func (p *Proxy) Refuse() {
	p.mu.Lock()
	if p.listener != nil {
		p.listener.Close()
		p.listener = nil
	}
	p.mu.Unlock()
	p.Cut()
}

// Accept ends the effect of Refuse. It tries the port for up to ten seconds, because a child process that another test
// is just starting has a copy of the closed listener until it executes its program.
func (p *Proxy) Accept(t testing.TB) {
	t.Helper()
	deadline := time.Now().Add(10 * time.Second)
	for err := p.listen(); err != nil; err = p.listen() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(time.Millisecond) // so that the child process can run
	}
}

func (p *Proxy) listen() error {
	listener, err := net.Listen("tcp", p.addr)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listener = listener
	go p.accept(listener)
	return nil
}

func (p *Proxy) accept(listener net.Listener) {
	unlabel() // so that a test counts only the goroutines of the driver
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		p.mu.Lock()
		addr := p.server
		p.mu.Unlock()
		server, err := net.Dial("tcp", addr)
		if err != nil {
			client.Close()
			continue
		}
		l := &link{client: client, server: server, replied: make(chan struct{})}
		p.mu.Lock()
		p.links[l] = struct{}{}
		refuse, handshake := p.listener != listener, p.handshake
		p.mu.Unlock()
		if refuse { // Refuse was called after the listener had accepted this connection
			client.Close()
			server.Close()
		}
		time.AfterFunc(handshake, func() { p.pass(l, client, server, false) })
		go p.pass(l, server, client, true)
	}
}

// pass forwards bytes in one direction until either connection is closed.
func (p *Proxy) pass(l *link, from, to net.Conn, reply bool) {
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if reply {
			close(l.replied)
			if l.replica { // the goroutine for the other direction still answers the client
				return
			}
		}
		l.client.Close()
		l.server.Close()
		delete(p.links, l)
	}()
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		p.mu.Lock()
		stopped := p.stopped
		p.mu.Unlock()
		if stopped != nil {
			<-stopped
		}
		p.mu.Lock()
		drop := p.dropReplies && reply
		if drop {
			p.dropped++
		}
		replica, redis6, dead := l.replica && !reply, p.redis6, l.dead
		p.mu.Unlock()
		if dead {
			continue
		}
		if drop {
			return
		}
		if replica {
			to.(*net.TCPConn).CloseWrite() // the server answers earlier commands, and then closes the connection
			<-l.replied
			answerAsReplica(from, buffer[:n], redis6)
			return
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}

// answerAsReplica answers a client in the same way as a replica, until the client closes the
// connection or sends QUIT. The byte slice holds data that the proxy has already received from the
// client.
func answerAsReplica(client net.Conn, read []byte, redis6 bool) {
	r := bufio.NewReader(io.MultiReader(bytes.NewReader(read), client))
	for {
		args, err := readCommand(r)
		if err != nil || len(args) == 0 {
			return
		}
		reply := "-READONLY You can't write against a read only replica.\r\n"
		switch strings.ToUpper(args[0]) {
		case "EVAL", "EVALSHA":
			if redis6 {
				reply = "-ERR Error running script (call to f_0): @user_script:1: @user_script: 1: " + reply
			}
		case "PING":
			reply = "+PONG\r\n"
		case "QUIT":
			io.WriteString(client, "+OK\r\n")
			return
		}
		if _, err := io.WriteString(client, reply); err != nil {
			return
		}
	}
}
