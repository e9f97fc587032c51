package sim

import (
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// A native Mutex without WithExpiry is renewed until Unlock. Only the seeds of this file have such mutexes. Their scenarios begin
// as ordinary ones, and the clients with the default expiry then leave that option out.

// firstRenewedSeed is the first seed whose scenario has renewed mutexes. These seeds end at firstOnceSeed.
const firstRenewedSeed = firstHotSeed / 2

// defaultExpiry is the expiry of a client without WithExpiry.
const defaultExpiry = 8 * time.Second

func hasRenewedMutexes(seed uint64) bool { return firstRenewedSeed <= seed && seed < firstOnceSeed }

// addRenewedMutexes lets most clients of s work for up to three expiries between Lock and Unlock.
func (g *generator) addRenewedMutexes(s *scenario) {
	for i := range s.clients {
		c := &s.clients[i]
		if c.expiry != defaultExpiry || c.shared || c.oneValue || c.dropIn && g.chance(0.3) {
			continue
		}
		c.renews, c.dropIn = true, false
		g.makeNative(s, c)
		for _, w := range c.workers {
			for j := range w.cycles {
				cy := &w.cycles[j]
				if cy.method != byLock && g.chance(0.3) {
					continue
				}
				cy.method, cy.actions, cy.minHold = byLock, nil, 0
				cy.workTime = g.share(defaultExpiry, 0.1, 3)
				if cy.ending == unlockLate || cy.ending == leaveLocked { // the lock does not expire
					cy.ending = unlock
				}
			}
		}
	}
}

// workRenewed works for the duration of cy under the lock that m has just acquired. Nothing tells that work to stop.
func (c *client) workRenewed(m *mutex, cy *cycle) {
	w := c.world
	started := w.now()
	time.Sleep(cy.workTime)
	c.waitIfPaused(cy.key() + 2)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.judge.renewedWorkEnded(&function{client: c, mutex: m, try: w.judge.tries[m.Value()], started: started})
}

// renewedWorkEnded records for how long a renewed Mutex has been valid. It checks the renewals like those of Do, as if the
// work were a function whose context is cancelled at Until.
func (j *judge) renewedWorkEnded(f *function) {
	c, now := f.client, j.world.now()
	f.until = f.validUntil()
	f.try.until, f.cancelled = f.until, min(f.until, now)
	hold := history.Hold{Client: c.name, Name: lockNames[f.mutex.lock], Value: f.try.value, From: f.started, To: max(f.started, f.cancelled)}
	j.renewed = append(j.renewed, hold)
	if c.killed {
		return
	}
	j.checkValidityStart(f)
	j.checkRenewed(f, f.cancelled)
	if f.until < now && !j.quorumLost(f) {
		j.checkLossNeeded(f)
	}
	if end := f.maxHoldEnd(); f.mutex.Until().Sub(c.clock.read(min(end, now))) > c.validity()+slack && !c.clockChanges() {
		j.report(ruleRenewal, "%s renewed %s until %v, although WithMaxHold ended the renewals at %v", c.name, f.try.value, f.until, end)
	}
}
