package locking

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

// wantNoLockKeys checks that no lock and no wait queue is left. It does not wait for them, because they would expire.
func wantNoLockKeys(t *testing.T, nodes []*servers.Server) {
	t.Helper()
	for _, s := range nodes {
		names, err := admin.KeysOf(s)
		suite.Must(t, err)
		if slices.ContainsFunc(names, func(name string) bool { return !strings.HasSuffix(name, ":booking") }) {
			t.Fatalf("got the keys %q, want at most a booking", names)
		}
	}
	expect.NothingLeft(t, nodes)
}

// wantGrants checks that each client receives grants, with Do and with the drop-in. The names use the tags in turn.
func wantGrants(t *testing.T, r route, nodes []*servers.Server, tags ...string) {
	locks := 0
	for name, client := range notifiedClients {
		if !r.suits(name) {
			continue
		}
		for api, dropIn := range map[string]bool{"Do": false, "drop-in": true} {
			locks++
			h := &hotLock{route: r, client: client, name: fmt.Sprint("nightly-", tags[locks%len(tags)], locks), dropIn: dropIn}
			if !t.Run(name+"/"+api, func(t *testing.T) { h.run(t, &h.granted) }) {
				return // each further failure could take the whole timeout
			}
		}
	}
	wantNoLockKeys(t, nodes)
}

// oneServer returns a server with the user in docs/operating.md.
func oneServer(t *testing.T, g *servers.Group) ([]*servers.Server, route) {
	nodes := g.Nodes(t, 1)
	admin.SetUserInGuide(t, nodes...)
	return nodes, route{addrs: []string{nodes[0].Addr()}}
}

// A release grants a hot lock to the next process, with the permissions in docs/operating.md.
func TestBookingsOnOneServer(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes, r := oneServer(t, g)
		wantGrants(t, r, nodes, "")
	})
}

func TestBookingsBehindSentinel(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		nodes := g.Spare(t, 1)
		admin.SetUserInGuide(t, nodes...)
		sentinel := g.Sentinel(t, nodes[0], nodes[0])
		wantGrants(t, route{addrs: []string{sentinel}, master: "mymaster"}, nodes, "")
	})
}

func TestBookingsOnACluster(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		masters := g.Cluster(t, 3)
		admin.SetUserInGuide(t, masters...)
		wantGrants(t, route{addrs: []string{masters[0].Addr(), masters[1].Addr()}}, masters, append(tagsOfMasters, "")...)
		for _, u := range clusterUsers(t, masters) {
			wantCopiesIgnored(t, u, masters[0])
		}
	})
}

// wantCopiesIgnored checks that copies of a Handoff cause no requests, each of which would outdate the client's booking.
func wantCopiesIgnored(t *testing.T, u clusterUser, master *servers.Server) {
	const copies = 30
	w := u.wait(t, master, tagsOfMasters[0])
	members, err := redis.Strings(master.Do("ZRANGE", w.mutex.Name()+":redlatch:queue", -1, -1))
	suite.Must(t, err)
	inbox, value, _ := strings.Cut(members[0], " ")
	message := protocol.Handoff{Booking: 1, Value: value}.Message()

	start := time.Now()
	admin.Do(t, master, "CONFIG", "RESETSTAT")
	for range copies {
		admin.Do(t, master, "PUBLISH", inbox, message)
		time.Sleep(5 * time.Millisecond) // one request would answer all copies that arrive together
	}
	stats, err := master.Info("commandstats")
	suite.Must(t, err)
	var got int
	fmt.Sscanf(stats["cmdstat_evalsha"], "calls=%d", &got)     // the line is missing if there was no request
	polls := int(time.Since(start) / (200 * time.Millisecond)) // the first client asks four times a second anyway
	if limit := copies/3 + polls; got > limit {
		t.Errorf("%s: got %d requests after %d copies of a message, want at most %d", u.library, got, copies, limit)
	}
	w.notified(t, master)
}

// A firstKeyHook adds a prefix only to the first key of a command, so all tenants share the helper keys.
type firstKeyHook struct{ prefixHook }

func (h firstKeyHook) ProcessHook(next goredis9.ProcessHook) goredis9.ProcessHook {
	return func(ctx context.Context, cmd goredis9.Cmder) error {
		renamed := slices.Clone(cmd.Args())
		if first := rewrite(ctx, h.prefixHook, renamed); first > 0 {
			cmd.Args()[first] = renamed[first]
		}
		return next(ctx, cmd)
	}
}

func prefixOfTenant(tenant int) prefixHook {
	return func(context.Context) string { return fmt.Sprint("nightly-", tenant) }
}

// Two tenants use the same name at the same time. If they share the helper keys, grants are a matter of luck.
func TestBookingsOfTenants(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		for _, sharesHelpers := range []bool{false, true} {
			nodes, r := oneServer(t, g)
			var tenants sync.WaitGroup
			for tenant := range 2 {
				h := &hotLock{route: r, client: notifiedClients["go-redis 9"], name: "nightly-lock"}
				h.hook = prefixOfTenant(tenant)
				counter := &h.granted
				if sharesHelpers {
					h.hook, counter = firstKeyHook{prefixOfTenant(tenant)}, &h.notified
				}
				name := fmt.Sprintf("tenant %d, shared helper keys %v", tenant, sharesHelpers)
				tenants.Go(func() { t.Run(name, func(t *testing.T) { h.run(t, counter) }) })
			}
			tenants.Wait()
			if !sharesHelpers {
				wantNoLockKeys(t, nodes)
			}
		}
	})
}

// If tenants share the helper keys, only the holder of a tenant's own lock grants a booking. A grant by another tenant would
// create a second holder. Both locks can have the same value, because a release reserves its lock for the first client in the
// shared queue, even if that client belongs to the other tenant.
func TestBookingOfAnotherTenant(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		const name, inbox, number = "nightly-lock", "redlatch-inbox", 7
		for releaser := range 2 {
			nodes, r := oneServer(t, g)
			ctx := suite.Context(t)
			var tenants [2]pool.Pool
			for i := range tenants {
				c := goredisOfUser(t, r.addrs)
				c.AddHook(firstKeyHook{prefixOfTenant(i)})
				tenants[i] = goredis.NewPool(c)
				admin.Do(t, nodes[0], "SET", prefixOfTenant(i)(ctx)+name, "holder")
			}
			subscription := goredisOfUser(t, r.addrs).Subscribe(ctx, inbox)
			app.CloseAfter(t, subscription)
			_, err := subscription.Receive(ctx)
			suite.Must(t, err)

			_, err = tenants[0].Ask(ctx, protocol.Request{
				Op: protocol.Acquire, Name: name, Value: "waiter", Expiry: time.Hour,
				Wait: true, Listens: true, Inbox: inbox, Booking: number, BookedFor: time.Hour,
			})
			suite.Must(t, err)
			_, err = tenants[releaser].Ask(ctx, protocol.Request{
				Op: protocol.Release, Name: name, Value: "holder", HandOver: true, Booking: number + 1,
			})
			suite.Must(t, err)
			message, err := subscription.ReceiveMessage(ctx)
			suite.Must(t, err)
			if granted := protocol.ParseHandoff(message.Payload).Booking == number; granted != (releaser == 0) {
				t.Errorf("tenant %d releases: got the message %q, want a grant only from tenant 0", releaser, message.Payload)
			}
		}
	})
}

// If the user may not access the key of the booking, the lock keeps its wait queue and its notifications.
func TestBookingIsRefused(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes, r := oneServer(t, g)
		admin.SetUser(t, nodes[0], "locks", "resetkeys", "~nightly-lock", "~nightly-lock:*:queue")
		for _, name := range app.SubscribingDrivers {
			admin.Do(t, nodes[0], "ACL", "LOG", "RESET")
			h := &hotLock{route: r, client: notifiedClients[name], name: "nightly-lock"}
			t.Run(name, func(t *testing.T) {
				h.run(t, &h.notified)
				if log := fmt.Sprintf("%s", admin.Do(t, nodes[0], "ACL", "LOG")); !strings.Contains(log, ":booking") {
					t.Errorf("got the ACL log %s, want a refusal of the booking", log)
				}
				if loaded := admin.Do(t, nodes[0], "SCRIPT", "EXISTS", protocol.Scripts()["claim"].Hash); loaded.([]any)[0] != int64(0) {
					t.Error("a client has waited without the wait queue")
				}
			})
		}
		wantNoLockKeys(t, nodes)
	})
}

// The reply to a release with a booking is lost. The repeated command finds the next holder, but the lock was not lost.
func TestReplyToBookedReleaseLost(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		nodes, r := oneServer(t, g)
		for name, client := range notifiedClients {
			if name == "AutoPipeliner" || name == "go-redis 9 in a wrapper" { // these hide resends: see goredis.NewPool
				continue
			}
			h := &hotLock{route: r, client: client, name: "nightly-" + name, losesReplies: true}
			t.Run(name, func(t *testing.T) { h.run(t, &h.lost) })
		}
		wantNoLockKeys(t, nodes)
	})
}
