package redigo

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A partial connection implements only the methods that redsync calls. It is also the pool of that connection.
type partial struct {
	allMethods
	do     func(command string) (any, error)
	closes int
}

type allMethods interface {
	redis.ConnWithTimeout
	redis.ConnWithContext
}

func (p *partial) Get() redis.Conn                                { return p }
func (p *partial) GetContext(context.Context) (redis.Conn, error) { return p, nil }
func (p *partial) Do(command string, _ ...any) (any, error)       { return p.do(command) }
func (p *partial) Close() error                                   { p.closes++; return nil }

func TestPartialConnectionInAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommander(&partial{do: func(string) (any, error) {
			time.Sleep(time.Minute)
			return "OK", nil
		}})
		if _, _, err := c.Do(t.Context(), time.Second, "SET", "name", "value"); !errors.Is(err, pool.ErrNoAnswer) {
			t.Errorf("got %v, want ErrNoAnswer", err)
		}
		time.Sleep(time.Hour)
	})
}

func TestPartialConnectionLeavesReplica(t *testing.T) {
	quit := false
	c := newCommander(&partial{do: func(command string) (any, error) {
		quit = quit || command == "QUIT"
		return nil, redis.Error("READONLY You can't write against a read only replica.")
	}})
	if _, _, err := c.Do(t.Context(), 0, "SET", "name", "value"); !errors.Is(err, pool.ErrClosed) || !quit {
		t.Errorf("got %v, QUIT %v, want ErrClosed after QUIT", err, quit)
	}
}

func TestPartialConnectionInABatch(t *testing.T) {
	c := newCommander(&partial{do: func(string) (any, error) { return "OK", nil }})
	for _, r := range c.DoAll(t.Context(), testTimeout, batch("a", "b")) {
		if r.Err != driver.ErrNoBatch {
			t.Errorf("got %v, want ErrNoBatch", r.Err)
		}
	}
}

// A receiving connection also implements Receive.
type receiving struct{ partial }

func (*receiving) Receive() (any, error) { return "OK", nil }

func TestPartialConnectionReceives(t *testing.T) {
	if got, err := receive(new(receiving), time.Now()); got != "OK" {
		t.Errorf("with Receive: got %v, %v, want OK", got, err)
	}
	if _, err := receive(new(partial), time.Now()); !errors.Is(err, protocol.ErrUnsupported) {
		t.Errorf("without Receive: got %v, want ErrUnsupported", err)
	}
}

func TestPartialConnectionIsClosedIfItCannotSubscribe(t *testing.T) {
	conn := new(partial)
	c := newCommander(&redis.Pool{Dial: func() (redis.Conn, error) { return conn, nil }})
	if err := c.Subscribe(t.Context(), "inbox", nil, nil); !errors.Is(err, protocol.ErrNoNotifications) || conn.closes != 1 {
		t.Errorf("got %v after %d calls of Close, want ErrNoNotifications after 1", err, conn.closes)
	}
}
