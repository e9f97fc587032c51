package sim

import (
	"testing"
	"testing/synctest"

	"github.com/redlatch/redlatch/integration/lab/model"
	"github.com/redlatch/redlatch/pool"
)

func (s *modelReplay) promoteReplica(e model.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.oldMasters[e.Node], s.promotedAt[e.Node] = s.servers[e.Node].split(s.now()), s.now()
	s.servers[e.Node].incarnation.scripts = s.oldMasters[e.Node].incarnation.scripts
	s.servers[e.Node].guardTimeLeft(s.now(), 1) // start the waiting time, as a request from another client would
}

// onOldMaster returns a function that plays an event on the old master instead of the new one.
func onOldMaster(play func(*modelReplay, model.Event)) func(*modelReplay, model.Event) {
	return func(s *modelReplay, e model.Event) {
		s.mu.Lock()
		s.oldMasters[e.Node].replica = int8((s.now()-s.promotedAt[e.Node])/modelTick) > s.OldMasterServes
		s.mu.Unlock()
		s.swapMasters(e.Node)
		defer s.swapMasters(e.Node)
		play(s, e)
	}
}

func (s *modelReplay) swapMasters(node int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.servers[node], s.oldMasters[node] = s.oldMasters[node], s.servers[node]
}

// receiveRelease delivers the release of a client. If the world loses confirmations, the reply is lost.
func (s *modelReplay) receiveRelease(e model.Event) {
	if !s.LosesConfirmation {
		receive(releases)(s, e)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.commands {
		if c.client == e.Client && c.node == e.Node {
			c.reply(result{err: pool.ErrClosed})
			s.deliver(c)
			return
		}
	}
}

// handOver delivers the releases of all clients, because e contains the next holder, but not the releasing client.
func (s *modelReplay) handOver(e model.Event) {
	for i, c := range s.clients {
		if c.released {
			s.receiveRelease(model.Event{Client: i + 1, Node: e.Node})
		}
	}
}

// refuseExtension delivers the client's extension, and sets s.broken if the answer ends the lock.
func (s *modelReplay) refuseExtension(e model.Event) {
	receive(extends)(s, e)
	synctest.Wait()
	if !s.client(e).held.valid() {
		s.broken = model.LostNeedlessly
	}
}

// While a node has two masters, each of them counts fencing tokens on its own. Without the restart guard, a later
// holder can therefore receive a lower token.
func TestTokensOfTwoMasters(t *testing.T) {
	events := []model.Event{
		{Rule: "the replica of {node} is promoted, and the old master still serves"},
		{Rule: "{client} asks the nodes for the lock", Client: 1, Configuration: model.Configuration{"a"}},
		{Rule: "the old master of {node} grants the lock to {client}", Client: 1},
		{Rule: "{client} unlocks", Client: 1},
		{Rule: "the old master of {node} receives the release of {client}", Client: 1},
		{Rule: "{client} asks the nodes for the lock", Client: 2, Configuration: model.Configuration{"a"}},
		{Rule: "{node} grants the lock to {client}", Client: 2},
		{Rule: "{client} HOLDS the lock", Client: 2},
		{Rule: "{client} unlocks", Client: 2},
		{Rule: "{client} asks the nodes for the lock", Client: 3, Configuration: model.Configuration{"a"}},
		{Rule: "the old master of {node} grants the lock to {client}", Client: 3},
		{Rule: "{client} HOLDS the lock", Client: 3},
	}
	if got := replayEvents(t, model.World{Clients: 3, Tokens: 3}, events); got != model.TokenFalls {
		t.Errorf("got %q, want %q", got, model.TokenFalls)
	}
}
