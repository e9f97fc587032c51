package locking

import (
	"net"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"
	"github.com/redis/rueidis"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
	rueidispool "github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
)

// A server that requires TLS closes the connection of a client without TLS, and sends no reply.
func TestCheckSuggestsTLS(t *testing.T) {
	for _, unread := range []bool{false, true} { // unread input turns the end of a connection into a reset
		addr := closingServer(t, unread)
		// These clients return an error, but also a client.
		r, _ := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{addr}, ForceSingleClient: true})
		defer r.Close()
		v, _ := valkey.NewClient(valkey.ClientOption{InitAddress: []string{addr}, ForceSingleClient: true})
		defer v.Close()
		pools := map[string]pool.Pool{"rueidis": rueidispool.NewPool(r), "valkey-go": valkeygo.NewPool(v)}
		pools["redigo with a password"] = redigo.NewPool(app.Closing(t, &redis.Pool{
			Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr, redis.DialPassword("password")) },
		}))
		for name, open := range app.Drivers {
			if name == "redigo" || strings.HasPrefix(name, "go-redis") {
				pools[name] = open(t, addr)
			}
		}
		for name, p := range pools {
			err := redlatch.New(p).With(app.LongTimeout).Check(suite.Context(t), "job").Err()
			if err == nil || !strings.Contains(err.Error(), "if the server requires TLS") {
				t.Errorf("%s, unread %v: got %v, want the advice to use TLS", name, unread, err)
			}
		}
	}
}

// closingServer returns the address of a server that closes each connection after it has read some input.
func closingServer(t *testing.T, unread bool) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	suite.Must(t, err)
	t.Cleanup(func() { l.Close() })
	size := 1 << 16
	if unread {
		size = 1
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				conn.Read(make([]byte, size))
				conn.Close()
			}()
		}
	}()
	return l.Addr().String()
}
