package pool_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
)

// A driver opens a connection for each command. A real driver would call its client library in the method send.
type driver struct{ addr string }

func (d driver) Idle() int { return 0 }

func (d driver) Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error) {
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, timeout, pool.ErrNoAnswer)
		defer cancel()
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", d.addr)
	if err != nil {
		return nil, false, fmt.Errorf("%w: %w", pool.ErrNotSent, reason(ctx, err))
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	reply, err = send(conn, args)
	refusal, refused := errors.AsType[*pool.ServerError](err)
	switch {
	case refused && strings.Contains(refusal.Message, "READONLY "):
		refusal.Err = pool.ErrClosed
	case !refused && err != nil:
		err = reason(ctx, fmt.Errorf("%w: %w", pool.ErrClosed, err))
	}
	return reply, false, err
}

// reason returns why ctx has ended, or else err.
func reason(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause == pool.ErrNoAnswer {
		return cause
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

func send(conn net.Conn, args []any) (any, error) {
	command := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		word := fmt.Sprint(arg)
		command = fmt.Appendf(command, "$%d\r\n%s\r\n", len(word), word)
	}
	if _, err := conn.Write(command); err != nil {
		return nil, err
	}
	return receive(bufio.NewReader(conn))
}

func receive(r *bufio.Reader) (any, error) {
	line, err := r.ReadString('\n')
	if err != nil {
		return nil, err
	}
	kind, text := line[0], strings.TrimSuffix(line[1:], "\r\n")
	switch kind {
	case '+':
		return text, nil
	case '-':
		return nil, &pool.ServerError{Message: text}
	}
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil || kind == ':':
		return n, err
	case n < 0:
		return nil, nil
	case kind == '$':
		bulk := make([]byte, n+2)
		_, err := io.ReadFull(r, bulk)
		return string(bulk[:n]), err
	}
	elements := make([]any, n)
	for i := range elements {
		if elements[i], err = receive(r); err != nil {
			return nil, err
		}
	}
	return elements, nil
}

// This driver needs no client library. It is not a Subscriber, so waiting calls poll.
func ExampleNewRedis() {
	locker := redlatch.New(pool.NewRedis(driver{"localhost:6379"}))
	err := locker.Do(context.Background(), "report", func(context.Context) error {
		fmt.Println("only one process runs this at a time")
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
}
