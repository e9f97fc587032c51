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

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/redigo"
)

// tagsOfMasters contains a hash tag for each master of a Redis Cluster with three masters.
var tagsOfMasters = []string{"{b}", "{c}", "{a}"}

// A notedNode records the notifications that a node receives.
type notedNode struct {
	*driver.Node
	values sync.Map
}

func (n *notedNode) Listen(ctx context.Context, inbox string, up func(), handed func(string)) error {
	return n.Node.Listen(ctx, inbox, up, func(value string) {
		n.values.Store(value, true)
		handed(value)
	})
}

// A clusterUser is a Locker with a cluster client of one library.
type clusterUser struct {
	library string
	node    *notedNode
	locker  *redlatch.Locker
}

// clusterUsers returns a Locker for each library that supports notifications on a Redis Cluster. The clients have the
// permissions in docs/operating.md.
func clusterUsers(t *testing.T, masters []*servers.Server) (users []clusterUser) {
	pools := app.PoolsOfUser(t, []string{masters[0].Addr(), masters[1].Addr()}, "")
	for _, library := range []string{"go-redis 9", "rueidis", "valkey-go"} {
		node := &notedNode{Node: pools[library].(*driver.Node)}
		users = append(users, clusterUser{library, node, app.ClosingLocker(t, redlatch.New(node)).With(redlatch.WithExpiry(time.Minute))})
	}
	return users
}

// A clusterWait is a call of Lock that waits for the value "holder".
type clusterWait struct {
	clusterUser
	mutex *redlatch.Mutex
	done  <-chan error
}

// wait sets a lock on its master, and returns when u has joined the wait queue with a subscription.
func (u clusterUser) wait(t *testing.T, master *servers.Server, tag string) clusterWait {
	t.Helper()
	m := u.locker.NewMutex("nightly-" + tag + strings.Fields(u.library)[0])
	expect.Eventually(t, "the master serves "+tag, func() bool {
		_, err := master.Do("SET", m.Name(), "holder")
		return err == nil
	})
	done := make(chan error, 1)
	go func() { done <- m.Lock(t.Context()) }()
	w := clusterWait{u, m, done}
	w.inbox(t, master)
	return w
}

// inbox waits until the last member of the wait queue is subscribed on the master, and returns its inbox.
func (w clusterWait) inbox(t *testing.T, master *servers.Server) (inbox string) {
	t.Helper()
	expect.Eventually(t, w.library+" is subscribed for "+w.mutex.Name(), func() bool {
		members, _ := redis.Strings(master.Do("ZRANGE", w.mutex.Name()+":redlatch:queue", -1, -1))
		inbox, _, _ = strings.Cut(strings.Join(members, ""), " ")
		return inbox != "" && subscribersOf(t, master, inbox) == 1
	})
	return inbox
}

func subscribersOf(t *testing.T, s *servers.Server, channel string) int64 {
	return admin.Do(t, s, "PUBSUB", "NUMSUB", channel).([]any)[1].(int64)
}

// notified releases the lock on its master, and reports whether the waiting client has received a notification.
func (w clusterWait) notified(t *testing.T, master *servers.Server) bool {
	t.Helper()
	w.inbox(t, master)
	release := protocol.Request{Op: protocol.Release, Name: w.mutex.Name(), Value: "holder", HandOver: true}
	_, err := redigo.NewPool(app.RedigoPool(t, master)).Ask(suite.Context(t), release)
	suite.Must(t, err)
	suite.Must(t, <-w.done)
	_, notified := w.node.values.Load(w.mutex.Value())
	expect.Eventually(t, "the lock is deleted", func() bool {
		w.mutex.Unlock(suite.Context(t))
		return admin.Do(t, master, "EXISTS", w.mutex.Name()) == int64(0)
	})
	return notified
}

// wantNotified checks that each user is notified of a lock that moves from one master to another during the event.
func wantNotified(t *testing.T, users []clusterUser, tag string, from, to *servers.Server, event func()) {
	t.Helper()
	var waits []clusterWait
	for _, u := range users {
		waits = append(waits, u.wait(t, from, tag))
	}
	event()
	for _, w := range waits {
		// A periodic request can overtake the notification.
		expect.Eventually(t, w.library+" is notified of "+tag, func() bool {
			if w.notified(t, to) {
				return true
			}
			w = w.wait(t, to, tag)
			return false
		})
	}
}

// The masters of a Redis Cluster notify waiting clients, even if slots move, masters are added or masters are replaced.
func TestClusterNotifications(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		masters := g.Cluster(t, 3)
		added := g.JoinCluster(t, masters, masters[1], masters[2], nil)
		replicas, empty := added[:2], added[2]
		admin.SetUserInGuide(t, slices.Concat(masters, added)...)
		wantOneSubscriptionEach(t, masters, replicas[0])
		users := clusterUsers(t, masters)
		move := func(tag string, from, to *servers.Server) {
			slot := int(admin.Do(t, from, "CLUSTER", "KEYSLOT", tag).(int64))
			wantNotified(t, users, tag, from, to, func() { suite.Must(t, from.MoveSlot(slot, to, 100, func() {})) })
		}

		for i, tag := range tagsOfMasters {
			wantNotified(t, users, tag, masters[i], masters[i], func() {})
		}
		move("{f}", masters[0], masters[1])
		move("{b}", masters[0], empty)
		wantNotified(t, users, "{c}", masters[1], replicas[0], func() {
			expect.Eventually(t, "a planned failover", func() bool {
				info, err := replicas[0].Info("replication")
				if err == nil && info["role"] != "master" {
					replicas[0].Do("CLUSTER", "FAILOVER")
					time.Sleep(200 * time.Millisecond) // the next command would begin the failover again
				}
				return info["role"] == "master"
			})
		})
		wantNotified(t, users, "{a}", masters[2], replicas[1], func() {
			expect.Eventually(t, "the replica has the locks", func() bool {
				return admin.Do(t, replicas[1], "DBSIZE") == admin.Do(t, masters[2], "DBSIZE")
			})
			suite.Must(t, masters[2].RefuseConnections())
			others := clusterUsers(t, masters) // these clients subscribe while a master is dead
			wantNotified(t, others, "{b}", empty, empty, func() {})
			admin.Do(t, replicas[1], "CLUSTER", "FAILOVER", "TAKEOVER")
		})
	})
}

// wantOneSubscriptionEach checks that a client has one subscription on each master, and none on the replica. It also
// checks that a master skips a waiting client whose subscription has ended.
func wantOneSubscriptionEach(t *testing.T, masters []*servers.Server, replica *servers.Server) {
	wantSubscriptions := func(n int) {
		expect.Eventually(t, fmt.Sprint(n, " subscriptions on each master"), func() bool {
			return !slices.ContainsFunc(masters, func(s *servers.Server) bool { return admin.SubscriptionsOn(t, s) != n })
		})
		if got := admin.SubscriptionsOn(t, replica); got != 0 {
			t.Errorf("the replica has %d subscriptions", got)
		}
	}
	for _, u := range clusterUsers(t, masters) {
		ctx, kill := context.WithCancel(t.Context())
		up := make(chan struct{})
		go u.node.Listen(ctx, "redlatch-dead", func() { close(up) }, func(string) {})
		<-up
		wantSubscriptions(1)
		name := "nightly-" + tagsOfMasters[0] + "0" + strings.Fields(u.library)[0]
		admin.Do(t, masters[0], "SET", name, "holder")
		dead := protocol.Request{Op: protocol.Acquire, Name: name, Value: "dead", Expiry: time.Hour, Wait: true, Inbox: "redlatch-dead", Listens: true}
		if a, err := u.node.Ask(ctx, dead); a.State != protocol.Other || err != nil {
			t.Fatalf("%s: got %+v, %v, want a place in the queue", u.library, a, err)
		}
		kill()
		wantSubscriptions(0)
		_, err := u.node.Ask(suite.Context(t), protocol.Request{Op: protocol.Release, Name: name, Value: "holder", HandOver: true})
		suite.Must(t, err)
		if owner := admin.Do(t, masters[0], "GET", name); owner != nil {
			t.Errorf("%s: the lock is reserved for %s", u.library, owner)
		}

		var waits []clusterWait
		for i := range 12 {
			waits = append(waits, u.wait(t, masters[i%3], fmt.Sprint(tagsOfMasters[i%3], i)))
		}
		wantSubscriptions(1)
		for i, w := range waits {
			w.notified(t, masters[i%3])
		}
		suite.Must(t, u.locker.Close(suite.Context(t)))
		wantSubscriptions(0)
	}
}
