package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/bench/internal/peer"
	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/internal/report"
)

// permitsHeading begins the part of results.md that the section "permits" can rewrite on its own.
const permitsHeading = "\n## Permits and several names\n"

// permits measures WithPermits and DoAll.
func permits(ctx context.Context, b *bench) error {
	for _, k := range []int{3, 20, 200} {
		if err := b.share(ctx, k); err != nil {
			return err
		}
	}
	return b.several(ctx)
}

// share makes three processes compete for k permits. Each process has k goroutines, so two thirds of the goroutines wait.
func (b *bench) share(ctx context.Context, k int) error {
	const warmUp, period = 500 * time.Millisecond, 2 * time.Second
	ctx, end := context.WithCancel(ctx) // kills the processes
	defer end()
	start := time.Now().Add(warmUp)
	args := worker.ShareArgs{
		Server: b.addresses(1)[0], Permits: k, Goroutines: k, Hold: 50 * time.Millisecond, Start: start, End: start.Add(period),
	}
	var shares [3]worker.Shares
	var all errgroup.Group
	for i := range shares {
		all.Go(func() error {
			p, err := process.Start(ctx)
			if err == nil {
				shares[i], err = process.Call[worker.Shares](p, "Share", args)
			}
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	var sum worker.Shares
	for _, s := range shares {
		sum = worker.Shares{Held: sum.Held + s.Held, Permits: sum.Permits + s.Permits, Commands: sum.Commands + s.Commands}
	}
	if sum.Permits == 0 {
		return fmt.Errorf("none of %d permits was acquired in %v", k, period)
	}
	b.results.Add(fmt.Sprint("permits busy ", k), 100*sum.Held.Seconds()/period.Seconds()/float64(k))
	b.results.Add(fmt.Sprint("permits commands ", k), float64(sum.Commands)/float64(sum.Permits))
	return nil
}

// several compares DoAll of 100 free names with nested calls of Do, on a server that is 1 ms away.
func (b *bench) several(ctx context.Context) error {
	network, err := process.Start(ctx)
	if err != nil {
		return err
	}
	proxies, err := process.Call[[]string](network, "Delay", worker.Distance{Servers: b.addresses(1), RoundTrip: time.Millisecond})
	if err != nil {
		return err
	}
	p, err := open(ctx, peer.RedlatchGoRedis, proxies, expiry)
	if err != nil {
		return err
	}
	t, err := process.Call[worker.SeveralTimes](p, "Several", worker.SeveralArgs{Names: 100, Rounds: 5})
	if err != nil {
		return err
	}
	all, nested := float64(report.Quantile(t.DoAll, 0.5)), float64(report.Quantile(t.Nested, 0.5))
	b.results.Add("several", all/nested)
	b.results.Add("several DoAll", all)
	b.results.Add("several nested", nested)
	return nil
}

// permitsText returns the last part of results.md, or "" if the section "permits" has not run.
func permitsText(r report.Results) string {
	if len(r["several"]) == 0 {
		return ""
	}
	return permitsHeading + fmt.Sprintf(`
`+"`make bench ARGS='-only permits'`"+` rewrites this section alone. The clients use go-redis and one server.

Three processes with k goroutines each compete for k permits, and hold each permit for 50 ms. A permit is busy while its
holder's function runs. A hook of go-redis counts the commands, and a script counts as one command.

%s
Acquiring and releasing the 100 names takes %s with `+"`DoAll`"+`, and %s with nested calls.
`, report.Targets(permitsTargets, r), report.Duration(time.Duration(r.Median("several DoAll"))), report.Duration(time.Duration(r.Median("several nested"))))
}
