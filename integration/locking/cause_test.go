package locking

import (
	"errors"
	"strings"
	"testing"

	goredis9 "github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool/goredis"
)

// After a mistake in the client's options, the error of a lock and the report of Check name that mistake.
func TestAdviceNamesTheCause(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		master := g.Local(t, servers.Local{})
		sentinel := g.Local(t, servers.Local{Monitor: master})
		admin.SetUser(t, master, "noselect", "reset", "on", ">password", "~*", "+@all", "-select")

		at := []string{master.Addr()}
		for want, options := range map[string]*goredis9.UniversalOptions{
			"server is a Sentinel":        {Addrs: []string{sentinel.Addr()}},
			"not a Sentinel":              {Addrs: at, MasterName: "mymaster"},
			"no such database":            {Addrs: at, DB: 99},
			"not part of a Redis Cluster": {Addrs: at, IsClusterMode: true},
			"when it connects":            {Addrs: at, DB: 1, Username: "noselect", Password: "password"},
		} {
			options.ReadTimeout, options.MaxRetries, options.DialerRetries = suite.Timeout, -1, 1
			client := goredis9.NewUniversalClient(options)
			app.CloseAfter(t, client)
			l := redlatch.New(goredis.NewPool(client)).With(app.LongTimeout, redlatch.WithFence())
			// The name must not change the advice.
			for _, err := range []error{l.NewMutex("AUTH script").TryLock(t.Context()), l.Check(t.Context(), "AUTH script").Err()} {
				if !errors.Is(err, redlatch.ErrConfig) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "TIME") {
					t.Errorf("got %v, want ErrConfig with %q", err, want)
				}
			}
			suite.Must(t, l.Close(suite.Context(t)))
		}
	})
}
