package servers

import (
	"fmt"
	"slices"
	"testing"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"

	"github.com/redlatch/redlatch/quorum"
)

// sentinelOf starts a Sentinel that gives the port for each master, or knows no master if the port is empty.
func sentinelOf(t *testing.T, port string) string {
	s := miniredis.RunT(t)
	s.Server().Register("SENTINEL", func(c *server.Peer, _ string, _ []string) {
		if port == "" {
			c.WriteNull()
		} else {
			c.WriteStrings([]string{"127.0.0.1", port})
		}
	})
	return s.Addr()
}

func TestMastersWithTheSameName(t *testing.T) {
	for _, test := range []struct {
		from, to string
		same     bool
		warnings int
	}{{"1", "1", true, 0}, {"1", "2", false, 0}, {"1", "", false, 1}, {"", "", false, 1}} {
		from, to, warnings := sentinelOf(t, test.from), sentinelOf(t, test.to), 0
		c, err := NewJoint("x:1,redis://"+from+"?master_name=m", fmt.Sprintf("a:1,redis://%s?master_name=m,b:1", to), Access{Warn: func(string) { warnings++ }})
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
		names, set := []string{"x:1", "m", "a:1", "m at " + to, "b:1"}, quorum.Set(0b11100)
		if test.same {
			names, set = []string{"x:1", "m", "a:1", "b:1"}, 0b1110
		}
		if !slices.Equal(c.Names(), names) || c.from != 0b11 || c.to != set || warnings != test.warnings {
			t.Errorf("%+v: got %q, the sets %b and %b, and %d warnings", test, c.Names(), c.from, c.to, warnings)
		}
	}
}
