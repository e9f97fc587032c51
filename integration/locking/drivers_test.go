package locking

import (
	"maps"
	"slices"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// Every driver fulfils the contract of pool.Pool, even if the network fails. To save time, each driver is tested on
// just one server version, except for redigo, which is tested on all versions.
func TestConformance(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		addr := g.Nodes(t, 1)[0].Addr()
		for i, name := range slices.Sorted(maps.Keys(app.PatientDrivers)) {
			if name != "redigo" && !testing.Short() && suite.Images[i%len(suite.Images)] != g.Image() {
				continue
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				protocoltest.RunNetwork(t, addr, app.PatientDrivers[name])
			})
			if slices.Contains(app.SubscribingDrivers, name) {
				t.Run("listening/"+name, func(t *testing.T) {
					t.Parallel()
					protocoltest.RunListening(t, addr, app.PatientDrivers[name])
				})
			}
		}
	})
}
