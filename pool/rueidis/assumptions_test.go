package rueidis_test

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/redis/rueidis"

	common "github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/rueidis/rueidistest"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
	driver "github.com/redlatch/redlatch/pool/rueidis"
)

// connect is like newClient, but lets the library choose the type of the client.
func connect(t *testing.T, addr, masterSet string) rueidis.Client {
	t.Helper()
	option := rueidis.ClientOption{InitAddress: []string{addr}, Sentinel: rueidis.SentinelOption{MasterSet: masterSet}}
	client, err := rueidis.NewClient(option)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func TestAssumedPrivateNames(t *testing.T) {
	for kind, client := range map[string]rueidis.Client{
		"single":   connect(t, protocoltest.NewServer(t).Addr(), ""),
		"cluster":  connect(t, rueidistest.NewCluster(t), ""),
		"sentinel": connect(t, rueidistest.NewSentinel(t), "master"),
	} {
		t.Run(kind, func(t *testing.T) {
			own := common.UnwrapAny(reflect.ValueOf(client))
			drivertest.Assume(t, "a client is one struct of the library's main package", len(own), 1)
			drivertest.Assume(t, "the private type of a cluster client is clusterClient", common.HasCluster(own), kind == "cluster")
			drivertest.Assume(t, "the private field stop of an open client is 0", !common.Stopped(own), true)
			client.Close()
			drivertest.Assume(t, "Close sets the private field stop, of type uint32", common.Stopped(own), true)
		})
	}
}

func TestAssumedErrorOfAClosedClient(t *testing.T) {
	client := connect(t, protocoltest.NewServer(t).Addr(), "")
	client.Close()
	drivertest.AssumeClosed(t, driver.NewPool(client))
}

func TestAssumedCallsOfErr(t *testing.T) {
	node := driver.NewPool(connect(t, protocoltest.NewServer(t).Addr(), "")).(*common.Node)
	req := protocol.Request{Op: protocol.Acquire, Name: "lock", Value: "v", Expiry: time.Hour, Timeout: time.Minute}
	if _, err := node.Ask(t.Context(), req); err != nil {
		t.Fatal(err)
	}
	counted := !node.Commander().(common.Batcher).HidesResends()
	drivertest.Assume(t, "one attempt to send a command calls the context's method Err once", counted, true)
}

func TestAssumedPanicAboutSlots(t *testing.T) {
	defer func() {
		const text = "multi key command with different key slots are not allowed" // package internal/rueidis looks for it
		drivertest.Assume(t, "a builder panics with a known string if keys are in different slots", recover(), text)
	}()
	connect(t, rueidistest.NewCluster(t), "").B().Del().Key("a", "b")
}

// The heartbeat must not send a command, for which the closed client might dial again.
func TestClosedClientIsDown(t *testing.T) {
	client := connect(t, protocoltest.NewServer(t).Addr(), "")
	abilities, _ := traits.Of(driver.NewPool(client))
	open := abilities.Down(t.Context())
	client.Close()
	if closed := abilities.Down(t.Context()); open != nil || !errors.Is(closed, pool.ErrClientClosed) {
		t.Errorf("got %v, and %v after Close; want nil and ErrClientClosed", open, closed)
	}
}

// A wrapper can install a new client, as after a change of the password.
func TestWrapperThatReplacesItsClientIsNotDown(t *testing.T) {
	addr := protocoltest.NewServer(t).Addr()
	first := connect(t, addr, "")
	wrapper := &struct{ rueidis.Client }{first}
	abilities, _ := traits.Of(driver.NewPool(wrapper))
	wrapper.Client = connect(t, addr, "")
	first.Close()
	if err := abilities.Down(t.Context()); err != nil {
		t.Errorf("got %v, want nil", err)
	}
}
