package valkeygo_test

import (
	"testing"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/redsync/redis/valkeygo"
)

func TestZeroClients(t *testing.T) {
	clients := []valkeygo.Cmdable{nil, &cmdable{}, &cmdable{struct{ valkey.Client }{}}, struct{ valkeygo.Cmdable }{}}
	drivertest.RunZeroClients(t, clients, valkeygo.NewPool, valkeygo.NewBatchingPool)
}
