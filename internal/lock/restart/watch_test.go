package restart

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

const (
	expiry = 8 * time.Second
	day    = 24 * time.Hour
)

var zero = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

// A look is a Sighting at a number of seconds after zero.
type look struct {
	at     float64
	server string
	origin protocol.Origin
	name   string
	took   time.Duration
}

func (l look) sighting() Sighting {
	at := zero.Add(time.Duration(l.at * float64(time.Second)))
	return Sighting{Server: l.server, Origin: &l.origin, Name: l.name, Sent: at.Add(-l.took), At: at}
}

func pauseLeft(p *Pause) time.Duration {
	if p != nil {
		return p.Left
	}
	return 0
}

func TestWhoPausesForHowLong(t *testing.T) {
	const s = time.Second
	first := look{server: "a", origin: protocol.Origin{Run: "A", Age: day}, name: "x"}
	again := func(at float64) look { return look{at: at, server: "a", name: "x"} }
	shard := look{server: "a", origin: protocol.Origin{Run: "A", Age: day, Cluster: true}, name: "x"}
	for _, test := range []struct {
		name            string
		looks           []look
		rehashes        bool
		single, patient time.Duration // the pauses at the last look
		young           bool
	}{
		{name: "an old first server", looks: []look{first}},
		{name: "a young first server", looks: []look{{server: "a", origin: protocol.Origin{Run: "A"}}}, young: true},
		{name: "a young first server with its data", looks: []look{{server: "a", origin: protocol.Origin{Run: "A", Loaded: true}}}},
		{name: "a restart", looks: []look{first, {at: 60, server: "b", origin: protocol.Origin{Run: "B", Age: 3 * s}}}, single: 5 * s, patient: 5 * s},
		{name: "a restart long ago", looks: []look{first, {at: 60, server: "b", origin: protocol.Origin{Run: "B", Age: expiry}}}},
		{name: "a restart at the first look", looks: []look{first, {server: "b", origin: protocol.Origin{Run: "B"}}}, single: expiry, patient: expiry},
		{
			name:   "a restart during a slow answer",
			looks:  []look{first, {at: 12, server: "a", took: 3 * s}, {at: 13, server: "b", origin: protocol.Origin{Run: "B", Age: 2 * s}}},
			single: 6 * s, patient: 6 * s,
		},
		{
			name:   "a snapshot that names its predecessor",
			looks:  []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "B", Predecessor: "a"}}},
			single: expiry, patient: expiry,
		},
		{name: "a restart with its data", looks: []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "B", Loaded: true}}}},
		{
			name:   "a restart with its data during a pause",
			looks:  []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "B"}}, {at: 3, server: "c", origin: protocol.Origin{Run: "C", Loaded: true}}},
			single: 6 * s, patient: 6 * s,
		},
		{name: "a first replica", looks: []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "A", Age: day}}}},
		{
			name:   "a first replica during a pause",
			looks:  []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "B"}}, {at: 3, server: "c", origin: protocol.Origin{Run: "B", Age: s}}},
			single: 6 * s, patient: 6 * s,
		},
		{name: "a promoted replica", looks: []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "B", Age: day, Predecessor: "a"}}}, patient: 9 * s},
		{name: "a young promoted replica", looks: []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "B", Predecessor: "a", Fed: true}}}, patient: 9 * s},
		{name: "a promoted first replica", looks: []look{first, {at: 1, server: "c", origin: protocol.Origin{Run: "C", Predecessor: "b", Fed: true}}}, patient: 9 * s},
		{name: "a promoted replica after an idle time", looks: []look{first, {at: 9, server: "b", origin: protocol.Origin{Run: "B", Age: day, Predecessor: "a"}}}},
		{name: "a master that is promoted again", looks: []look{first, {at: 1, server: "c", origin: protocol.Origin{Run: "A", Age: day, Predecessor: "b"}}}, patient: 9 * s},
		{name: "a new replacement", looks: []look{first, again(60), {at: 61, server: "b", origin: protocol.Origin{Run: "B", Age: 3 * s}}}, single: expiry, patient: expiry},
		{name: "an old replacement", looks: []look{first, {at: 29, server: "b", origin: protocol.Origin{Run: "B", Age: day}, name: "x"}}, single: expiry, patient: expiry},
		{name: "an old replacement after an idle time", looks: []look{first, {at: 30, server: "b", origin: protocol.Origin{Run: "B", Age: day}, name: "x"}}},
		{
			name:   "a replacement from a snapshot",
			looks:  []look{first, again(60), {at: 61, server: "b", origin: protocol.Origin{Run: "B", Age: 3 * s, Predecessor: "a", Unfed: true}}},
			single: expiry, patient: expiry,
		},
		{
			name:   "a replacement with a copy of the append-only file",
			looks:  []look{first, again(60), {at: 61, server: "b", origin: protocol.Origin{Run: "B", Age: 3 * s, Loaded: true}}},
			single: expiry, patient: expiry,
		},
		{name: "another shard behind a proxy", looks: []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "B", Age: day}}}},
		{
			name: "a restart of one shard behind a proxy",
			looks: []look{
				first, {at: 1, server: "b", origin: protocol.Origin{Run: "B", Age: day}, name: "y"},
				again(60), {at: 61, server: "c", origin: protocol.Origin{Run: "C", Age: 3 * s}},
			},
			single: 5 * s, patient: 5 * s,
		},
		{name: "a moved slot", looks: []look{shard, {at: 1, server: "b", origin: protocol.Origin{Run: "B", Age: day, Cluster: true}, name: "x"}}},
		{
			name:   "a restart of another shard",
			looks:  []look{shard, again(60), {at: 61, server: "b", origin: protocol.Origin{Run: "B", Age: 3 * s, Cluster: true}}},
			single: 5 * s, patient: 5 * s,
		},
		{name: "the shard beside a restart", looks: []look{shard, {at: 60, server: "b", origin: protocol.Origin{Run: "B", Cluster: true}}, again(61)}},
		{name: "a fresh Ring", looks: []look{first, {at: 0.1, server: "b", origin: protocol.Origin{Run: "B"}}}, rehashes: true, young: true},
		{name: "a restart in a Ring", looks: []look{first, {at: 60, server: "b", origin: protocol.Origin{Run: "B"}}}, rehashes: true, single: expiry, patient: expiry},
	} {
		for patience, want := range map[time.Duration]time.Duration{0: test.single, 18*s - 1: test.single, 18 * s: test.patient} {
			var w Watch
			var seen Sighting
			var call Call
			var pause *Pause
			for _, l := range test.looks {
				seen = l.sighting()
				seen.Rehashes = test.rehashes
				call = Call{Pause: expiry, PatientUntil: seen.At.Add(patience)}
				pause = w.Judge(seen, call)
			}
			if got := pauseLeft(pause); got != want {
				t.Errorf("%s, with a patience of %v: got a pause of %v, want %v", test.name, patience, got, want)
			}
			next := protocol.Request{Look: w.Look(call, seen.At)}
			if next.Lists(seen.Server) != (want == 0) {
				t.Errorf("%s, with a patience of %v: the next look is %q during a pause of %v", test.name, patience, next.Look, want)
			}
			if got := w.Young(seen.At); got != test.young {
				t.Errorf("%s: Young is %v, want %v", test.name, got, test.young)
			}
		}
	}
}

func TestWhoMakesTheShortPause(t *testing.T) {
	const s = time.Second
	first := look{server: "a", origin: protocol.Origin{Run: "A", Age: day}, name: "x"}
	for _, test := range []struct {
		name  string
		looks []look
		want  time.Duration
	}{
		{"an old first server", []look{first}, 0},
		{"a young first server", []look{{server: "a", origin: protocol.Origin{Run: "A", Age: s / 2}}}, 3 * s / 2},
		{"a first replica", []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "A", Age: day}}}, 0},
		{"a promoted replica", []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "B", Age: day, Predecessor: "a"}}}, 2 * s},
		{"a restart with its data", []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "B", Loaded: true}}}, 2 * s},
		{"an old replacement after an idle time", []look{first, {at: 60, server: "b", origin: protocol.Origin{Run: "B", Age: day}, name: "x"}}, 2 * s},
		{"another shard behind a proxy", []look{first, {at: 1, server: "b", origin: protocol.Origin{Run: "B", Age: day}}}, 0},
	} {
		for _, call := range []struct {
			alone    bool
			patience time.Duration
			want     time.Duration
		}{{true, 4 * s, test.want}, {true, 2 * test.want, test.want}, {true, 2*test.want - 1, 0}, {false, 4 * s, 0}} {
			var w Watch
			var pause *Pause
			for _, l := range test.looks {
				seen := l.sighting()
				pause = w.Judge(seen, Call{Pause: expiry, Alone: call.alone, PatientUntil: seen.At.Add(call.patience)})
			}
			if got := pauseLeft(pause); got != call.want {
				t.Errorf("%s, with %+v: got a pause of %v", test.name, call, got)
			}
		}
	}
}

func TestGoneMastersAreForgotten(t *testing.T) {
	var w Watch
	call := Call{Pause: expiry}
	var seen Sighting
	for i := range 1000 {
		id := fmt.Sprint("id", i)
		seen = look{at: float64(600 * i), server: id, origin: protocol.Origin{Run: id}}.sighting()
		w.Judge(seen, call)
	}
	words := w.Look(call, seen.At.Add(expiry))
	if listed := strings.Count(words, "id") - strings.Count(words, "="); listed < 1 || listed > 10 {
		t.Errorf("the look lists %d masters, want 1 to 10", listed)
	}
}
