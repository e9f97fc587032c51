package pooltest

import (
	"testing"

	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

// RunCommander tests that a driver implements [pool.Commander] correctly, even if the network loses replies, hangs or refuses
// connections. If the driver is a [pool.Subscriber], RunCommander also tests its notifications.
//
// The argument "server" is the address of a running Redis server, as host:port. The tests use keys whose names begin with
// "pooltest". The function dial must create a new client for the address addr, and close that client when its test ends.
func RunCommander(t *testing.T, server string, dial func(t testing.TB, addr string) pool.Commander) {
	dialPool := func(t testing.TB, addr string) pool.Pool { return pool.NewRedis(dial(t, addr)) }
	protocoltest.RunNetwork(t, server, dialPool)
	protocoltest.RunCommands(t, dialPool)
	if _, subscribes := dial(t, server).(pool.Subscriber); subscribes {
		protocoltest.RunListening(t, server, dialPool)
	}
}
