package main

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/integration/internal/report"
	"github.com/redlatch/redlatch/integration/internal/rig/peer"
)

// samples contains the values of one run: for each peer, one value per round.
type samples map[peer.Peer][]float64

func (s samples) add(name peer.Peer, value float64) { s[name] = append(s[name], value) }

// key returns the name under which the results contain a figure of one peer.
func key(figure string, name peer.Peer) string { return figure + ": " + string(name) }

// ratioKey returns the name under which the results contain the figure of one peer divided by that of the other peer.
func ratioKey(figure string, one, other peer.Peer) string {
	return key(figure, one) + " / " + string(other)
}

// record adds the median of each peer's samples to the results. For each pair of peers, it also adds the median of the
// ratios within a round, which hardly depends on the background load.
func (b *bench) record(figure string, s samples) {
	for one, values := range s {
		b.results.Add(key(figure, one), report.Quantile(values, 0.5))
		for other := range s {
			ratios := make([]float64, len(values))
			for i, v := range values {
				if ratios[i] = v / s[other][i]; v == s[other][i] { // even if both are 0
					ratios[i] = 1
				}
			}
			b.results.Add(ratioKey(figure, one, other), report.Quantile(ratios, 0.5))
		}
	}
}

// A direction tells which values of a figure are better.
type direction bool

const (
	lower  direction = false
	higher direction = true
)

// best returns the peer with the best median of a figure.
func best(r report.Results, figure string, peers []peer.Peer, better direction) peer.Peer {
	order := func(a, b peer.Peer) int { return cmp.Compare(r.Median(key(figure, a)), r.Median(key(figure, b))) }
	if better == higher {
		return slices.MaxFunc(peers, order)
	}
	return slices.MinFunc(peers, order)
}

// A duel compares one figure of redlatch with the best figure of some other libraries.
type duel struct {
	what   string
	anchor string // the heading of results.md under which the figure stands
	figure string
	ours   peer.Peer
	peers  []peer.Peer
	better direction
	format func(float64) string
	cause  string // what redlatch does differently; must be true whatever the figures are
}

func (d duel) all() []peer.Peer { return append([]peer.Peer{d.ours}, d.peers...) }

func (d duel) measured(r report.Results) bool { return len(r[key(d.figure, d.ours)]) > 0 }

// duelTable returns a table with a row for each duel that was measured.
func duelTable(r report.Results, duels ...duel) string {
	rows := [][]string{{"what", "redlatch", "best peer", "also measured"}}
	for _, d := range duels {
		if !d.measured(r) {
			continue
		}
		cell := func(name peer.Peer) string {
			return d.format(r.Median(key(d.figure, name))) + " (" + string(name) + ")"
		}
		rival := best(r, d.figure, d.peers, d.better)
		var others []string
		for _, name := range d.peers {
			if name != rival {
				others = append(others, cell(name))
			}
		}
		own := d.format(r.Median(key(d.figure, d.ours))) + " (on " + string(d.ours.Client()) + ")"
		rows = append(rows, []string{d.what, own, cell(rival), strings.Join(others, ", ")})
	}
	return report.Table(rows)
}

// label returns the name of a peer for a table, and marks the fastest peer.
func label(name, fastest peer.Peer) string {
	if name == fastest {
		return string(name) + " (**fastest peer**)"
	}
	return string(name)
}

func duration(nanoseconds float64) string { return report.Duration(time.Duration(nanoseconds)) }

func size(bytes float64) string { return report.Number(bytes/1000) + " kB" }
