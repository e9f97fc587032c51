package search

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// A wire carries bytes in one direction. Unlike net.Pipe, it has a buffer, so a command that was written runs even if
// its client has left.
type wire struct {
	arrival func(data []byte) time.Time // when data arrives if it is written now
	changed chan struct{}               // wakes the reader; has room for one signal

	mu            sync.Mutex // guards the fields below
	packets       []packet
	readDeadline  time.Time
	writeDeadline time.Time
	readerClosed  bool
	writerClosed  bool
	isCut         bool
}

type packet struct {
	arrives time.Time
	data    []byte // nil ends the stream
}

func newWire(arrival func([]byte) time.Time) *wire {
	return &wire{arrival: arrival, changed: make(chan struct{}, 1)}
}

// change calls f under mu, and wakes the reader.
func (w *wire) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// cut loses all bytes that have not been read, and all later ones. The reader never sees the end of the stream.
func (w *wire) cut() { w.change(func() { w.isCut = true }) }

func (w *wire) isOpen() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.readerClosed && !w.writerClosed
}

// take reads bytes that have arrived. Without such bytes, it returns the time of the next event, which is zero if unknown.
func (w *wire) take(b []byte) (n int, next time.Time, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.readerClosed:
		return 0, next, netError("read", net.ErrClosed)
	case passed(w.readDeadline):
		return 0, next, netError("read", os.ErrDeadlineExceeded)
	case len(w.packets) == 0, w.isCut:
		return 0, w.readDeadline, nil
	}
	first := &w.packets[0]
	switch {
	case !w.readDeadline.IsZero() && w.readDeadline.Before(first.arrives):
		return 0, w.readDeadline, nil
	case !passed(first.arrives):
		return 0, first.arrives, nil
	case first.data == nil:
		return 0, next, io.EOF
	}
	n = copy(b, first.data)
	first.data = first.data[n:]
	if len(first.data) == 0 {
		w.packets = w.packets[1:]
	}
	return n, next, nil
}

func passed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

func netError(op string, err error) error { return &net.OpError{Op: op, Net: "tcp", Err: err} }

// A conn is one end of a connection.
type conn struct{ in, out *wire }

var _ net.Conn = (*conn)(nil)

func (c *conn) Read(b []byte) (int, error) {
	for {
		n, next, err := c.in.take(b)
		if n > 0 || err != nil {
			return n, err
		}
		var due <-chan time.Time
		if !next.IsZero() {
			due = time.After(time.Until(next))
		}
		select {
		case <-c.in.changed:
		case <-due:
		}
	}
}

func (c *conn) Write(b []byte) (n int, err error) {
	w := c.out
	w.change(func() {
		switch {
		case w.writerClosed:
			err = netError("write", net.ErrClosed)
		case passed(w.writeDeadline):
			err = netError("write", os.ErrDeadlineExceeded)
		default:
			w.packets = append(w.packets, packet{w.arrival(b), bytes.Clone(b)})
			n = len(b)
		}
	})
	return n, err
}

func (c *conn) Close() error {
	c.in.change(func() { c.in.readerClosed = true })
	c.out.change(func() {
		c.out.writerClosed = true
		c.out.packets = append(c.out.packets, packet{arrives: c.out.arrival(nil)})
	})
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.readDeadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	c.out.writeDeadline = t
	return nil
}

func (*conn) LocalAddr() net.Addr  { return &net.TCPAddr{} }
func (*conn) RemoteAddr() net.Addr { return &net.TCPAddr{} }
