package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/integration/soak"
)

// lastRelease is the time for the work and the release of a call that has waited for as long as it may.
const lastRelease = 600 * time.Millisecond

// A team contains the processes of one contender.
type team struct {
	contender   contender
	members     []*process.Process
	victims     []*process.Process // only for the event killed-waiters
	killVictims func()
}

// play runs a situation once on new servers. All contenders run at the same time.
func play(ctx context.Context, engine *servers.Engine, s situation, duration time.Duration) (r run, err error) {
	site := &site{situation: s}
	defer site.close()
	ctx, cancel := context.WithTimeout(ctx, duration+2*time.Minute)
	defer cancel() // kills the processes
	if err := site.open(engine); err != nil {
		return r, err
	}
	if err := site.prepare(); err != nil {
		return r, err
	}
	plans := s.Load.plans(s.Deployment, duration)
	teams, err := startTeams(ctx, site, len(plans), duration)
	if err != nil {
		return r, err
	}

	start := soak.Clock() + 100*time.Millisecond
	whole := span{start, start + duration}
	deadline := whole.to + s.Deployment.maxWait() + lastRelease + 10*s.Deployment.roundTrip()
	seen := observation{Deadline: deadline}
	var group errgroup.Group
	for _, t := range teams {
		for i, p := range t.members {
			firstGet := start + getInterval*time.Duration(i)/time.Duration(len(plans)) // the processes of a team take turns
			group.Go(func() error {
				process.Call[None](p, "Run", Schedule{plans[i], whole.from, whole.to, deadline, firstGet}) // if it fails, so does Log
				return nil
			})
		}
	}
	group.Go(func() error {
		before := readProcessors()
		select {
		case <-time.After(duration):
		case <-ctx.Done():
		}
		seen.Busy = readProcessors().busySince(before)
		return nil
	})
	counted := span{whole.from + demands[s.Load].WarmUp(), whole.to}
	var during span // the event
	group.Go(func() error {
		workload.SleepUntil(start + s.Load.eventTime(duration))
		during.from = soak.Clock()
		if err := site.cause(ctx, teams); err != nil {
			return fmt.Errorf("%s: %w", s.Event, err)
		}
		during.to = soak.Clock()
		if s.Event == movingSlot {
			counted = span{during.from, min(during.to, whole.to)}
		}
		return nil
	})
	if err := group.Wait(); err != nil {
		return r, err
	}

	for _, t := range teams {
		logs := make([]Log, len(t.members))
		for i, p := range t.members {
			if logs[i], err = process.Call[Log](p, "Log", None{}); err != nil {
				logs[i].Crashed = true // the process has printed the reason
			}
		}
		seen.Logs[t.contender] = logs
	}
	seen.From, seen.To = counted.from, counted.to
	seen.Allowance = (len(plans) - s.Load.onRedsync()) * len(site.masters)
	if s.Load == longHolds {
		if err := seen.validateLongHolds(during); err != nil {
			return r, err
		}
	}
	return seen.evaluate(s), ctx.Err()
}

// startTeams starts n processes for each contender, and the victims. It returns when all processes are connected.
func startTeams(ctx context.Context, s *site, n int, duration time.Duration) ([]*team, error) {
	var group errgroup.Group
	start := func(ctx context.Context, team, library contender, p **process.Process) {
		group.Go(func() (err error) {
			if *p, err = process.Start(ctx); err == nil {
				_, err = process.Call[None](*p, "Open", Config{s.situation, s.access, library, team, s.tags(), duration})
			}
			if err != nil {
				err = fmt.Errorf("a process of %s: %w", library, err)
			}
			return err
		})
	}
	var teams []*team
	for _, c := range s.situation.Load.contenders() {
		t := &team{contender: c, members: make([]*process.Process, n)}
		teams = append(teams, t)
		for i := range t.members {
			library := c
			if i < s.situation.Load.onRedsync() {
				library = original
			}
			start(ctx, c, library, &t.members[i])
		}
		if s.situation.Event == killedWaiters {
			doomed, kill := context.WithCancel(ctx)
			t.victims, t.killVictims = make([]*process.Process, victims), kill
			for i := range t.victims {
				start(doomed, c, c, &t.victims[i])
			}
		}
	}
	return teams, group.Wait()
}
