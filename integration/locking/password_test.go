package locking

import (
	"errors"
	"strings"
	"testing"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// The request for a fencing token is long, so a server that requires a password does not reply with NOAUTH.
func TestMissingPasswordEndsALongRequest(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		server := g.Local(t, servers.Local{})
		admin.Do(t, server, "CONFIG", "SET", "requirepass", "password")
		for _, driver := range []string{"redigo", "go-redis 8", "go-redis 9"} { // the other clients fail when they are created
			locker := redlatch.New(app.Drivers[driver](t, server.Addr()))
			err := locker.NewMutex("job", app.LongTimeout, redlatch.WithFence()).Lock(suite.Context(t))
			if !errors.Is(err, redlatch.ErrConfig) || !strings.Contains(err.Error(), "requires a password") {
				t.Errorf("%s: got %v, want ErrConfig and the advice", driver, err)
			}
		}
	})
}
