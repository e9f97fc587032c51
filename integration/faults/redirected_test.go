package faults

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	original9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	originalrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	rueidisclient "github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
	"github.com/redlatch/redlatch/redsync"
)

// While the servers of a Redis Cluster disagree about a slot, a cluster client can run out of redirections. A later
// attempt can succeed, unlike with a client that knows only one server.
func TestTooManyRedirectionsAreTemporary(t *testing.T) {
	addrs := []string{redirectingServer(t)}
	nine := oneServerCluster(addrs[0])
	app.CloseAfter(t, nine)
	r := app.NewRueidis(t, rueidisclient.ClientOption{InitAddress: addrs, ClusterOption: rueidisclient.ClusterOption{MaxMovedRedirections: 1}})
	v := app.NewValkey(t, valkey.ClientOption{InitAddress: addrs, ClusterOption: valkey.ClusterOption{MaxMovedRedirections: 1}})
	for name, l := range map[string]*redlatch.Locker{
		"go-redis":                   redlatch.New(goredis.NewPool(nine)),
		"rueidis":                    redlatch.New(rueidis.NewPool(r)),
		"valkey-go":                  redlatch.New(valkeygo.NewPool(v)),
		"redsync's pool of go-redis": redsync.New(original9.NewPool(nine)).Redlatch(),
		"redsync's pool of rueidis":  redsync.New(originalrueidis.NewPool(rueidiscompat.NewAdapter(r))).Redlatch(),
	} {
		err := l.NewMutex("job", app.LongTimeout).TryLock(suite.Context(t))
		if !strings.Contains(fmt.Sprint(err), "MOVED") || errors.Is(err, redlatch.ErrConfig) {
			t.Errorf("%s: got %v, want MOVED without ErrConfig", name, err)
		}
	}
}

// redirectingServer returns the address of a Redis Cluster of one server, which redirects each acquire to itself.
func redirectingServer(t *testing.T) string {
	s := protocoltest.NewServer(t)
	host, port, err := net.SplitHostPort(s.Addr())
	suite.Must(t, err)
	s.Answer("CLUSTER", fmt.Sprintf("*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n+%s\r\n:%s", host, port))
	for _, command := range []string{"SET", "EVALSHA"} {
		s.Answer(command, "-MOVED 1 "+s.Addr())
	}
	return s.Addr()
}
