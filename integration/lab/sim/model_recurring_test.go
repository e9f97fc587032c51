package sim

import (
	"slices"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/integration/lab/model"
	"github.com/redlatch/redlatch/pool"
)

// returnFromCall gives a call the time to return. The Redis client gives up the acquires, but keeps the releases.
func (s *modelReplay) returnFromCall(e model.Event) { s.failCommands(e, acquires) }

// returnRelease makes the Redis client give up all commands of a client.
func (s *modelReplay) returnRelease(e model.Event) {
	s.failCommands(e, slices.Concat(acquires, releases))
}

// failCommands breaks the connections of a client's commands with the given scripts, for a while. The commands are lost,
// unless the world has ReleaseOnTheWire.
func (s *modelReplay) failCommands(e model.Event, scripts []string) {
	fails := func(c *command) bool { return c.client == e.Client && slices.Contains(scripts, c.script()) }
	for range 100 {
		s.mu.Lock()
		for _, c := range s.commands {
			if fails(c) {
				c.reply(result{err: pool.ErrClosed})
			}
		}
		if !s.ReleaseOnTheWire {
			s.commands = slices.DeleteFunc(s.commands, fails)
		}
		s.mu.Unlock()
		time.Sleep(time.Millisecond)
		synctest.Wait()
	}
}

// valueInUse reports whether the client of e cannot have the recurring value yet, because Release has not returned.
func (s *modelReplay) valueInUse(e model.Event) bool {
	return s.ValueRecurs && e.Client == 2 && s.clients[0].releasing.Load()
}

// SharedClient implements [protocol.Sharer].
func (p modelPool) SharedClient() any {
	c := p.Commander().(*connection)
	if c.OneRedisClient && c.client < 3 {
		return c.servers[c.node]
	}
	return c
}

// releaseLate lets a client retry its release, and delivers all its releases.
func (s *modelReplay) releaseLate(e model.Event) {
	time.Sleep(time.Second)
	s.deliverAll(e, releases)
}
