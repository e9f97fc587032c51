package pooltest_test

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
	"github.com/redlatch/redlatch/pool/redigo"
)

func TestDeprecatedConformance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pooltest.RunMark(t, memory.New())
		pooltest.RunMarkKnown(t, memory.New())
		pooltest.RunLine(t, memory.New())
	})
	pooltest.RunDeaf(t, func(t testing.TB, addr string) pool.Pool {
		client := &redis.Pool{Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr) }}
		t.Cleanup(func() { client.Close() })
		return redigo.NewPool(client)
	})
}

func TestDeprecatedDeafIgnoresTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := pooltest.Deaf(memory.New())
		f.Hang()
		time.AfterFunc(time.Hour, f.Thaw)
		a, err := f.Ask(t.Context(), pool.Request{Op: pool.Check, Name: "a", Value: "v", Timeout: time.Second})
		if err != nil || a.State != pool.Absent {
			t.Errorf("got %+v, %v, want absent", a, err)
		}
		if f.Forget(); len(f.Requests()) != 0 {
			t.Errorf("got the requests %v, want none", f.Requests())
		}
	})
}

func TestDeprecatedNotificationFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := pooltest.Wrap(memory.New())
		handed, ended := make(chan string, 2), make(chan error) // room for both notifications
		go func() { ended <- f.Listen(t.Context(), "in", func() {}, func(value string) { handed <- value }) }()
		synctest.Wait()
		for _, name := range []string{"muted", "delivered"} {
			f.Mute(name == "muted")
			for _, req := range []pool.Request{
				{Op: pool.Acquire, Name: name, Value: "holder", Expiry: time.Hour},
				{Op: pool.Acquire, Name: name, Value: name, Expiry: time.Hour, Wait: true, Inbox: "in", Listens: true},
				{Op: pool.Release, Name: name, Value: "holder", HandOver: true},
			} {
				if _, err := f.Ask(t.Context(), req); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
		}
		f.Deafen(io.EOF)
		if value, err := <-handed, <-ended; value != "delivered" || !errors.Is(err, io.EOF) {
			t.Errorf("got %q and %v, want delivered and EOF", value, err)
		}
	})
}

func TestDeprecatedProxy(t *testing.T) {
	server := pooltest.NewServer(t)
	proxy := pooltest.NewProxy(t, server.Addr())
	proxy.Stop()
	proxy.Mute(true)
	client, err := net.Dial("tcp", proxy.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	io.WriteString(client, "*1\r\n$4\r\nPING\r\n")
	proxy.Thaw()
	if n, _ := client.Read(make([]byte, 1)); n != 0 || server.Count("PING") != 1 {
		t.Errorf("got %d bytes after %d commands, want no reply to one command", n, server.Count("PING"))
	}
}
