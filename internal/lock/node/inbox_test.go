package node

import (
	"testing"

	"github.com/redlatch/redlatch/internal/protocol"
)

func TestInboxIsNotTestedWithoutAQueue(t *testing.T) {
	for place, want := range map[int]bool{0: false, protocol.Joined: true, 1: true} {
		n, in := &Node{Server: new(Server)}, &Inbox{Name: "in"}
		n.Inbox.Store(in)
		n.recordTest(&protocol.Request{Inbox: "in", TestInbox: true}, protocol.Answer{State: protocol.Other, Place: place})
		if got := in.Tested.Load(); got != want {
			t.Errorf("place %d: got %v, want %v", place, got, want)
		}
	}
}
