package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/servers"
)

const (
	eventAt       = 1500 * time.Millisecond // after the start of the load
	stallTime     = time.Second
	longStallTime = 5 * time.Second

	// The moving slot has this many other keys. It moves in batches, with a pause after each batch.
	slotKeys, slotBatch, slotPause = 20_000, 100, 10 * time.Millisecond

	victims = 4 // the number of killed waiters of each contender
)

// prepare does the work that the event needs before the load starts.
func (s *site) prepare() error {
	if s.situation.restarts() {
		return prepareRestart(s.masters[0], s.situation.Event)
	}
	if s.situation.Event != movingSlot {
		return nil
	}
	const fill = `for i = 1, ARGV[1] do redis.call("SET", KEYS[1] .. i, i) end`
	_, err := s.masters[0].Do("EVAL", fill, 1, "{"+firstTag+"}data", slotKeys)
	return err
}

// cause causes the event, and returns when the event is over. It returns an error if the event had no effect.
func (s *site) cause(ctx context.Context, teams []*team) error {
	first := s.masters[0]
	if s.situation.restarts() {
		return restart(first, s.situation.Event)
	}
	switch s.situation.Event {
	case stall:
		return freeze(first, stallTime)
	case longStall:
		return freeze(first, longStallTime)
	case dropped:
		return s.dropConnections()
	case scriptFlush:
		return s.flushScripts()
	case failover:
		return s.failOver()
	case crash:
		if err := first.Kill(); err != nil {
			return err
		}
		return awaitRole(s.replica, "master")
	case hungMaster:
		if err := first.Pause(); err != nil {
			return err
		}
		return awaitRole(s.replica, "master")
	case movingSlot:
		if err := first.MoveSlot(firstSlot, s.masters[1], slotBatch, func() { time.Sleep(slotPause) }); err != nil {
			return err
		}
		moved, err := redis.Int(s.masters[1].Do("CLUSTER", "COUNTKEYSINSLOT", firstSlot))
		if err == nil && moved < slotKeys {
			err = fmt.Errorf("only %d of %d keys have moved", moved, slotKeys)
		}
		return err
	case killedWaiters:
		var group errgroup.Group
		for _, t := range teams {
			group.Go(func() error { return t.killWaiters(ctx, slowHold+8*s.situation.Deployment.roundTrip()) })
		}
		return group.Wait()
	}
	return nil
}

// freeze suspends a server for the duration d.
func freeze(s *servers.Server, d time.Duration) error {
	if err := s.Pause(); err != nil {
		return err
	}
	time.Sleep(d)
	return s.Unpause()
}

// dropConnections makes all masters close the connections of all clients.
func (s *site) dropConnections() error {
	total := 0
	for _, m := range s.masters {
		for _, kind := range []string{"normal", "pubsub"} {
			n, err := redis.Int(m.Do("CLIENT", "KILL", "TYPE", kind))
			if err != nil {
				return err
			}
			total += n
		}
	}
	if total == 0 {
		return errors.New("the servers had no connections")
	}
	return nil
}

// flushScripts deletes the scripts of all masters, and waits until a client sends the text of a script again.
func (s *site) flushScripts() error {
	for _, m := range s.masters {
		if _, err := m.Do("SCRIPT", "FLUSH"); err != nil {
			return err
		}
	}
	return await("a client has sent a script again", func() bool {
		info, err := s.masters[0].Info("memory")
		return err == nil && info["number_of_cached_scripts"] != "0"
	})
}

// failOver replaces the first master with its replica. Without Sentinel or Cluster, new connections then lead to the
// new master, and old connections still lead to the old one.
func (s *site) failOver() (err error) {
	switch s.situation.Deployment {
	case sentinel:
		_, err = s.sentinel.Do("SENTINEL", "FAILOVER", masterName)
	case cluster:
		_, err = s.replica.Do("CLUSTER", "FAILOVER")
	default:
		_, err = s.masters[0].Do("FAILOVER")
		defer s.name.Redirect(s.addrOf(s.replica))
	}
	if err != nil {
		return err
	}
	return awaitRole(s.replica, "master")
}

func awaitRole(s *servers.Server, role string) error {
	return await(s.Addr()+" is a "+role, func() bool {
		info, err := s.Info("replication")
		return err == nil && info["role"] == role
	})
}

// killWaiters kills the team's victims while they wait for lock 0. Another process holds the lock for the duration d
// meanwhile, so that no victim dies as the holder.
func (t *team) killWaiters(ctx context.Context, d time.Duration) error {
	holder := t.members[len(t.members)-1]
	if _, err := process.Call[None](holder, "Block", None{}); err != nil {
		return err
	}
	ended := make(chan error, len(t.victims))
	for _, v := range t.victims {
		go func() {
			_, err := process.Call[None](v, "Block", None{})
			ended <- err
		}()
	}
	var early error
	select {
	case err := <-ended:
		early = errors.Join(fmt.Errorf("a process of %s has stopped waiting for a held lock", t.contender), err)
		ended <- err
	case <-time.After(d):
	case <-ctx.Done():
	}
	t.killVictims()
	for range t.victims {
		<-ended
	}
	_, err := process.Call[None](holder, "Unblock", None{})
	return errors.Join(early, err)
}
