package protocol

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"
)

func TestLook(t *testing.T) {
	const (
		set       = "EVALSHA look+set 1 k v 1500 - a"
		described = "b run 0000000000 standalone 5 250 0"
	)
	origin := &Origin{Run: "run", Age: 4250 * time.Millisecond}
	for _, test := range []struct {
		name    string
		replies []any
		want    Answer // the zero value stands for an error
		sent    []string
	}{
		{"acquired", []any{"a"}, Answer{State: Yes, Server: "a"}, []string{set}},
		{"taken", []any{[]any{int64(0), "a"}}, Answer{State: Other, Server: "a"}, []string{set}},
		{"the server tells nothing", []any{[]any{int64(1), ""}}, Answer{State: Yes}, []string{set}},
		{"another server", []any{[]any{described}}, Answer{Server: "b", Origin: origin}, []string{set}},
		{"another server has acquired", []any{[]any{int64(1), described}}, Answer{State: Yes, Server: "b", Origin: origin}, []string{set}},
		{
			"a promoted replica in a cluster", []any{[]any{"b run a cluster 0 999 101 fed"}},
			Answer{Server: "b", Origin: &Origin{Run: "run", Predecessor: "a", Fed: true, Loaded: true, Cluster: true}}, []string{set},
		},
		{
			"an empty append-only file, and a clock that was set back", []any{[]any{"b run 0 standalone -60 0 89"}},
			Answer{Server: "b", Origin: &Origin{Run: "run"}}, []string{set},
		},
		{
			"reply lost, mine", []any{errClosed, []any{int64(0), "a"}, integers(1, 1500)},
			Answer{State: Yes, Owner: "v", Server: "a", Resent: true}, []string{set, set, "EVALSHA check 1 k v"},
		},
		{"no result from a listed server", []any{[]any{"a"}}, Answer{}, []string{set}},
		{"only the id of an unlisted server", []any{"b"}, Answer{}, []string{set}},
		{"an empty string", []any{""}, Answer{}, []string{set}},
		{"no server", []any{integers(1)}, Answer{}, []string{set}},
		{"a short origin", []any{[]any{int64(1), "b run"}}, Answer{}, []string{set}},
		{"an uptime that is no number", []any{[]any{int64(1), "b run 0 standalone x 0 0"}}, Answer{}, []string{set}},
		{"another state", []any{[]any{int64(2), "a"}}, Answer{}, []string{set}},
		{"the reply of a SET", []any{"OK"}, Answer{}, []string{set}},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := &scripted{t: t, replies: test.replies, idle: 1}
			req := Request{Op: Acquire, Name: "k", Value: "v", Expiry: 1500 * time.Millisecond, Timeout: time.Second, Look: "- a"}
			got, err := NewRedis(server).Ask(context.Background(), req)
			if !reflect.DeepEqual(got, test.want) || (err != nil) != (test.want == Answer{}) {
				t.Errorf("got %+v with the origin %+v, %v, want %+v with %+v", got, got.Origin, err, test.want, test.want.Origin)
			}
			if !slices.Equal(server.got, test.sent) {
				t.Errorf("sent %q, want %q", server.got, test.sent)
			}
		})
	}
}
