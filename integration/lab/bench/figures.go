package main

import (
	"cmp"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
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
	figure string
	ours   peer.Peer
	peers  []peer.Peer
	better direction
	unit   unit
	cause  cause // of a loss; zero if no cause is known
}

func (d duel) all() []peer.Peer { return append([]peer.Peer{d.ours}, d.peers...) }

func (d duel) measured(r report.Results) bool { return len(r[key(d.figure, d.ours)]) > 0 }

func (d duel) rival(r report.Results) peer.Peer { return best(r, d.figure, d.peers, d.better) }

// median formats the figure of a peer.
func (d duel) median(r report.Results, name peer.Peer) string {
	return report.Range(medians(r, key(d.figure, name)), d.unit.format)
}

// medians returns the median of each figure that was measured.
func medians(r report.Results, figures ...string) (all []float64) {
	for _, figure := range figures {
		if len(r[figure]) > 0 {
			all = append(all, r.Median(figure))
		}
	}
	return all
}

// ratios divides the figure of redlatch in each duel by that of the rival.
func ratios(r report.Results, rival peer.Peer, duels ...duel) (all []float64) {
	for _, d := range duels {
		all = append(all, medians(r, ratioKey(d.figure, d.ours, rival))...)
	}
	return all
}

// speeds divides the throughput of a peer under each load by that of the rival.
func speeds(r report.Results, own, rival peer.Peer, loads ...load) (all []float64) {
	for _, l := range loads {
		all = append(all, medians(r, ratioKey(l.title, own, rival))...)
	}
	return all
}

func inTimeRatios(r report.Results, streams ...stream) (all []float64) {
	for _, s := range streams {
		all = append(all, ratios(r, redsync, s.inTimeDuel())...)
	}
	return all
}

// shortName omits the usual client of a library.
func shortName(name peer.Peer) string {
	if name.Client() == peer.GoRedis || name == rueidislock {
		return string(name.Library())
	}
	return string(name)
}

// A unit is the unit in which the results contain a figure.
type unit string

const (
	inNanoseconds unit = "ns"
	inBytes       unit = "bytes"
	inMegabytes   unit = "MB"
	inPercent     unit = "%"
	perSecond     unit = "1/s"
	inRoundTrips  unit = "round trips"
	asCount       unit = "count"
	asRatio       unit = "ratio"
)

func (u unit) format(v float64) string {
	switch u {
	case inNanoseconds:
		return report.Duration(time.Duration(v))
	case asCount, inRoundTrips: // the label of a row names these units
		return report.Number(v)
	case perSecond:
		return report.Number(v) + "/s"
	}
	return report.Number(v) + " " + string(u)
}
