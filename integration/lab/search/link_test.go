package search

import (
	"context"
	"net"
	"os"
	"syscall"
	"time"
)

// A link is the network between one process and one server. The mutex of the server guards the fields.
type link struct {
	*server
	conns       []*conn   // the ends at the server
	silentUntil time.Time // dials have no answer until then
}

func (l *link) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	if !sleep(ctx.Done(), time.Duration(l.dialTrips)*l.roundTrip) || !sleep(ctx.Done(), l.silence()) {
		return nil, netError("dial", ctx.Err())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dead {
		return nil, netError("dial", os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	l.dials.Add(1)
	up, down := newWire(l.commandArrival), newWire(l.replyArrival)
	remote := &conn{in: up, out: down}
	l.conns = append(l.conns, remote)
	l.Server().ServeConn(remote)
	return &conn{in: down, out: up}, nil
}

func (l *link) silence() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.silentUntil)
}

// drop makes the present connections silent for good, as a gateway does. Dials have no answer during the outage.
func (l *link) drop(outage time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if outage > time.Until(l.silentUntil) {
		l.silentUntil = time.Now().Add(outage)
	}
	for _, c := range l.conns {
		c.out.cut()
		c.Close()
	}
}

// hangUp closes the ends of the process.
func (l *link) hangUp() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, remote := range l.conns {
		local := conn{in: remote.out, out: remote.in}
		local.Close()
	}
}
