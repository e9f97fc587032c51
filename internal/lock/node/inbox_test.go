package node

import (
	"testing"

	"github.com/redlatch/redlatch/pool"
)

func TestInboxIsNotTestedWithoutAQueue(t *testing.T) {
	for place, want := range map[int]bool{0: false, pool.Joined: true, 1: true} {
		n, in := &Node{Server: new(Server)}, &Inbox{Name: "in"}
		n.Inbox.Store(in)
		n.recordTest(&pool.Request{Inbox: "in", TestInbox: true}, pool.Answer{State: pool.Other, Place: place})
		if got := in.Tested.Load(); got != want {
			t.Errorf("place %d: got %v, want %v", place, got, want)
		}
	}
}
