package registry_test

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey/registry"
	"github.com/redlatch/redlatch/quorum"
)

func TestCompare(t *testing.T) {
	const old = time.Hour
	three := []protocol.Registrations{{Name: "a", Age: old}, {Name: "b", Age: old}, {Name: "c", Age: old}}
	fresh := []protocol.Registrations{{Name: "a", Age: old}, {Name: "b", Age: old}, {Name: "c", Age: 4*time.Minute - 1}}
	settled := []protocol.Registrations{{Name: "a", Age: old}, {Name: "b", Age: old}, {Name: "c", Age: 4 * time.Minute}}
	nameless := []protocol.Registrations{{Name: "a", Age: old}, {Name: "b", Age: old}, {}}
	none := make([][]string, 3)
	for _, test := range []struct {
		name       string
		names      [][]string
		registered []protocol.Registrations
		text       string
		want       registry.Compatibility
		shown      string
	}{
		{"the same", none, three, "majority(a,b,c)", registry.Compatible, "majority(#0,#1,#2)"},
		{"joint", none, three, "joint(majority(a),majority(a,b,c))", registry.Compatible, "joint(majority(#0),majority(#0,#1,#2))"},
		{"one of three", none, three, "majority(b)", registry.Conflicting, "majority(#1)"},
		{"other nodes", none, three, "majority(x,y,a)", registry.Conflicting, "majority(#0,x,y)"},
		{"two of three", none, three, "majority(a,b)", registry.Compatible, "majority(#0,#1)"},
		{"unreadable", none, three, "majority(a", registry.Unreadable, `"majority(a"`},
		{"other node, and one of ours has a new name", none, fresh, "majority(x)", registry.Unknown, "majority(x)"},
		{"our node, and another has a new name", none, fresh, "majority(a)", registry.Conflicting, "majority(#0)"},
		{"other node, and the name of ours is no longer new", none, settled, "majority(x)", registry.Conflicting, "majority(x)"},
		{"other node, and one of ours has no name", none, nameless, "majority(x)", registry.Unknown, "majority(x)"},
		{"other node, and one of ours did not answer", [][]string{{"a"}, {"b"}, {"c"}}, nameless, "majority(x)", registry.Conflicting, "majority(x)"},
		{"an earlier name", [][]string{{"a"}, {"b"}, {"c", "x"}}, fresh, "majority(a,b,x)", registry.Compatible, "majority(#0,#1,#2)"},
		{"other node, and the earlier name of ours is known", [][]string{{"a"}, {"b"}, {"c", "x"}}, fresh, "majority(y)", registry.Conflicting, "majority(y)"},
	} {
		t.Run(test.name, func(t *testing.T) {
			d := registry.NewDirectory(quorum.Majority(quorum.First(3)), test.names, test.registered)
			if got := d.Compare(test.text); got != test.want {
				t.Errorf("Compare: got %v, want %v", got, test.want)
			}
			if got := d.Text(test.text); got != test.shown {
				t.Errorf("Text: got %s, want %s", got, test.shown)
			}
		})
	}
}
