package peer

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
)

// TestReleasesAreJudgedAlike changes the servers during the work. Each word describes one server.
func TestReleasesAreJudgedAlike(t *testing.T) {
	type result struct{ failed, gone bool }
	for states, want := range map[string]result{
		"held":                    {},
		"failing":                 {failed: true},
		"absent":                  {failed: true, gone: true},
		"taken":                   {failed: true, gone: true},
		"held held absent":        {},
		"held held failing":       {},
		"held failing failing":    {failed: true},
		"held failing absent":     {failed: true},
		"held failing taken":      {failed: true},
		"failing failing failing": {failed: true},
		"held absent absent":      {failed: true, gone: true},
		"held absent taken":       {failed: true, gone: true},
		"held taken taken":        {failed: true, gone: true},
	} {
		for _, library := range []Library{Default, DropIn, Redsync} {
			t.Run(states+"/"+string(library), func(t *testing.T) {
				t.Parallel()
				states := strings.Fields(states)
				err := holdWhileServersChange(t, library, states)
				if got := (result{err != nil, Gone(err, len(states))}); got != want {
					t.Errorf("got %+v from the error %v, want %+v", got, err, want)
				}
			})
		}
	}
}

// holdWhileServersChange acquires a lock, puts each server into its state, and returns the error of the call.
func holdWhileServersChange(t *testing.T, library Library, states []string) error {
	config := Config{Peer: library.On(GoRedis), Expiry: time.Hour, Judged: true}
	var servers []*miniredis.Miniredis
	for range states {
		server := miniredis.RunT(t)
		servers, config.Servers = append(servers, server), append(config.Servers, server.Addr())
	}
	do, err := new(Clients).Open(config)
	if err != nil {
		t.Fatal(err)
	}
	return do(t.Context(), "name", func(ctx context.Context) error {
		if left := time.Until(Until(ctx)); left <= 0 || left > time.Hour {
			t.Errorf("got a validity of %v, want up to an hour", left)
		}
		for i, server := range servers {
			for !server.Exists("name") { // redlatch begins the work at the quorum
				runtime.Gosched()
			}
			switch states[i] {
			case "failing":
				server.SetError("ERR out of order")
			case "absent":
				server.Del("name")
			case "taken":
				server.Set("name", "another holder")
			}
		}
		return nil
	})
}

func TestNodes(t *testing.T) {
	servers := []string{"a:1", "b:1", "c:1"}
	if independent, cluster := (Config{Servers: servers}).Nodes(), (Config{Servers: servers, Cluster: true}).Nodes(); independent != 3 || cluster != 1 {
		t.Errorf("got %d nodes, and %d in a Cluster, want 3 and 1", independent, cluster)
	}
}
