package protocoltest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// RunHelperKeys tests that each operation works with the lock's key alone if the server denies
// access to the helper keys. It also tests that requests use the helper keys again after a
// temporary refusal. The parameter dial has the same meaning as in [RunNetwork].
func RunHelperKeys(t *testing.T, dial func(t testing.TB, addr string) pool.Pool) {
	for refusal, permanent := range map[string]bool{
		"TRYAGAIN Multiple keys request during rehashing of slot": false,
		"ASK 1 %s":                         false,
		"MOVED 1 %s":                       false,
		"CLUSTERDOWN Hash slot not served": false,
		"OOM command not allowed when used memory > 'maxmemory'.":            false,
		"NOPERM No permissions to access a key":                              true,
		"CROSSSLOT Keys in request don't hash to the same slot":              true,
		"ERR unknown command 'EVALSHA', with args beginning with: 'b8082a2'": true,
	} {
		t.Run(refusal, func(t *testing.T) {
			label(t)
			server := NewServer(t)
			c := conformance{dial(t, server.Addr())}
			if refusal == "ASK 1 %s" || refusal == "MOVED 1 %s" {
				refusal = fmt.Sprintf(refusal, server.Addr())
			}
			server.RefuseHelperKeys(refusal)
			wait := func(value string) protocol.Request {
				return protocol.Request{Op: protocol.Acquire, Name: "lock", Value: value, Wait: true, Inbox: "in", Again: true}
			}
			if a := c.want(t, protocol.Yes, wait("v")); a.Place != 0 {
				t.Errorf("the place is %d, want 0", a.Place)
			}
			if a := c.want(t, protocol.Other, wait("w")); a.Place != 0 || a.Owner != "v" {
				t.Errorf("got %+v, want the owner and no place", a)
			}
			if a := c.want(t, protocol.Yes, protocol.Request{Op: protocol.Extend, Name: "lock", Value: "v", Fence: 7}); a.Fence != 0 {
				t.Errorf("the extension has the token %d, want none", a.Fence)
			}
			c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: "lock", Value: "v", RetainAs: "r", RetainUntil: time.Now().Add(time.Hour)})
			if a := c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: "lock", Value: "r", HandOver: true, Again: true}); a.Queued == permanent {
				t.Errorf("the client may be in the queue: got %v, want %v", a.Queued, !permanent)
			}
			c.want(t, protocol.Yes, wait("v"))
			server.RefuseHelperKeys("")
			moving := strings.HasPrefix(refusal, "TRYAGAIN") || strings.HasPrefix(refusal, "ASK") // a node may avoid the queue for a while
			if a := c.want(t, protocol.Other, wait("w")); !moving && (a.Place == 0) != permanent {
				t.Errorf("when the server accepts helper keys again: the place is %d", a.Place)
			}
		})
	}
}
