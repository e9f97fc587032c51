package redigo_test

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

func TestSilence(t *testing.T) {
	t.Parallel()
	dials := make(map[string]drivertest.Dial)
	for _, kind := range []string{"DialContext", "TestOnBorrow", "another's pool", "limited"} {
		dials[kind] = func(t testing.TB, addr string) pool.Pool {
			p := kinds[kind](addr)
			driver.Only[redis.Pool](driver.Unwrap[redis.Pool](p)).MaxIdle = 32
			return opened(t, p)
		}
	}
	drivertest.RunSilence(t, dials)
}

func TestPoolSize(t *testing.T) {
	if got := redigo.NewBatchingPool(kinds["limited"]("")).(protocol.Sized).PoolSize(); got != 2 {
		t.Errorf("got %d, want 2", got)
	}
}

func TestConnectionsStayOpen(t *testing.T) {
	t.Parallel()
	for name, newPool := range map[string]func(redigo.Pool) pool.Pool{"single": redigo.NewPool, "batching": redigo.NewBatchingPool} {
		dial := func(t testing.TB, addr string) pool.Pool {
			p := &redis.Pool{MaxIdle: 32, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr) }}
			t.Cleanup(func() { p.Close() })
			return newPool(p)
		}
		t.Run(name+"/cancelled", func(t *testing.T) { drivertest.RunCancelled(t, dial) })
		t.Run(name+"/replica", func(t *testing.T) { drivertest.RunReplica(t, dial) })
	}
}

func TestRecurringValue(t *testing.T) {
	t.Parallel()
	drivertest.RunRecurring(t, func(t testing.TB, addr string) pool.Pool {
		p := &redis.Pool{MaxIdle: 32, Dial: func() (redis.Conn, error) {
			conn, err := redis.Dial("tcp", addr)
			if err == nil {
				conn.Do("PING") // stands for AUTH or SELECT
			}
			return conn, err
		}}
		t.Cleanup(func() { p.Close() })
		return redigo.NewPool(p)
	})
}

// A closed connection would not keep the server from running the release later.
func TestUnlockOfARecurringValueKeepsItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &redis.Pool{Dial: func() (redis.Conn, error) {
			client, server := net.Pipe()
			go io.Copy(io.Discard, server)
			time.AfterFunc(10*time.Second, func() { io.WriteString(server, ":1\r\n") })
			return redis.NewConn(client, 0, 0), nil
		}}
		defer time.Sleep(time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := redlatch.New(redigo.NewPool(p)).NewMutex("lock", redlatch.WithValue("worker")).Unlock(ctx); err != nil {
			t.Error(err)
		}
	})
}
