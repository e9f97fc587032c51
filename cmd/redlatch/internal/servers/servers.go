// Package servers connects the redlatch command to the servers that store the locks.
package servers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/quorum"
)

// A Server is one of the servers that grant the lock.
type Server struct {
	Name string // such as "10.0.0.1:6379"; contains no password
	Pool pool.Pool

	options     *redis.UniversalOptions
	transport   transport
	plainRemedy string // see Access.plainRemedy
	clientName  string
	client      redis.UniversalClient
	contact     contact
}

// A Configuration contains the servers of a lock, and the rule for how many of them must grant the lock.
type Configuration struct {
	Servers  []*Server      // the index is the node number
	Previous *Configuration // the servers before a move, or nil; Close closes them too

	from, to    quorum.Set    // c.to is empty unless NewJoint has created the configuration
	nodeTimeout time.Duration // see Access.NodeTimeout
	isPrevious  bool          // the servers are those of --previous
}

// New returns the configuration in which a majority of the listed servers must grant each lock. Commas or spaces
// separate the addresses, whose forms are in docs/connecting.md. New does not connect to the servers. Its errors and
// warnings contain no password.
func New(list string, access Access) (*Configuration, error) {
	c := &Configuration{nodeTimeout: access.NodeTimeout}
	var err error
	if c.from, err = c.add(list, access); err != nil {
		return c, err
	}
	return c, c.open(access)
}

// NewJoint returns the configuration in which each lock needs a majority of the servers in each of the two lists. A
// server may be in both lists. If its two addresses have different timeouts, the shorter ones apply. NewJoint connects only
// to the Sentinels of masters that have the same name.
func NewJoint(from, to string, access Access) (*Configuration, error) {
	c := &Configuration{nodeTimeout: access.NodeTimeout}
	var err error
	if c.from, err = c.add(from, access); err != nil {
		return c, err
	}
	if c.to, err = c.add(to, access); err != nil {
		return c, err
	}
	return c, c.open(access)
}

// open checks the settings that concern all servers, and creates the clients.
func (c *Configuration) open(access Access) error {
	c.adoptPrevious(access)
	if err := c.configureTLS(access); err != nil {
		return err
	}
	if err := c.mergeNamesakes(access); err != nil {
		return err
	}
	if access.Password != "" && !slices.ContainsFunc(c.allServers(), func(s *Server) bool { return s.options.Password == access.Password }) {
		access.warnf("the password of --password-file or REDLATCH_PASSWORD is ignored, because each URL has another one")
	}
	c.createClients(access)
	return nil
}

func (c *Configuration) createClients(access Access) {
	for _, s := range c.allServers() {
		var warned sync.Once
		s.client = newClient(*s.options, s.transport, s.plainRemedy, &s.contact, c.Patience(), func(addr string) {
			warned.Do(func() {
				access.warnf("%s has not answered the TLS handshake, but answers without TLS: %s", display.Text(addr), s.plainRemedy)
			})
		})
		s.Pool = goredis.NewPool(s.client)
	}
}

// add adds the listed servers to c, and returns the set of their indices.
func (c *Configuration) add(list string, access Access) (quorum.Set, error) {
	addresses, err := parseList(list)
	if err != nil {
		return 0, err
	}
	var set quorum.Set
	for _, address := range addresses {
		s, err := access.server(address)
		if err != nil {
			return 0, err
		}
		i, err := c.place(s, set, access)
		if err != nil {
			return 0, err
		}
		set = set.With(i)
	}
	return set, nil
}

// libraryExpiry is the expiry of a lock without redlatch.WithExpiry.
const libraryExpiry = 8 * time.Second

// Locker returns a Locker that uses the servers and the node timeout of the configuration. Its default expiry is at
// least the node timeout, as the library requires.
func (c *Configuration) Locker() *redlatch.Locker {
	options := []redlatch.Option{redlatch.WithNodeTimeout(c.nodeTimeout), redlatch.WithExpiry(max(libraryExpiry, c.nodeTimeout))}
	if c.to == 0 {
		return redlatch.New(c.pools(c.from)...).With(options...)
	}
	return redlatch.NewJoint(c.pools(c.from), c.pools(c.to)).With(options...)
}

// NodeTimeout returns the node timeout that the user has set, or 0.
func (c *Configuration) NodeTimeout() time.Duration { return c.nodeTimeout }

// Rule returns the rule for how many of the servers must grant a lock.
func (c *Configuration) Rule() quorum.Rule {
	if c.to == 0 {
		return quorum.Majority(c.from)
	}
	return quorum.Joint(c.from, c.to)
}

func (c *Configuration) pools(set quorum.Set) []pool.Pool {
	var pools []pool.Pool
	for _, i := range set.Nodes() {
		pools = append(pools, c.Servers[i].Pool)
	}
	return pools
}

// Names returns the servers' names.
func (c *Configuration) Names() []string {
	var names []string
	for _, s := range c.Servers {
		names = append(names, s.Name)
	}
	return names
}

// Ping checks whether all servers answer. The error names each server that does not answer, and the reason. Ping
// returns when all servers have answered, when ctx is done, or after [Configuration.Patience].
func (c *Configuration) Ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.Patience())
	defer cancel()
	errs := make([]error, len(c.Servers))
	var all sync.WaitGroup
	for i, s := range c.Servers {
		all.Go(func() {
			if err := s.client.Ping(ctx).Err(); err != nil {
				errs[i] = fmt.Errorf("cannot use the server %s: %s", s.Name, s.ErrorText(err))
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// closeTimeout limits the time that Close takes. Go-redis cannot close a client while it waits for a silent Sentinel.
const closeTimeout = 100 * time.Millisecond

// Close closes all connections. If that takes longer than closeTimeout, it continues in the background.
func (c *Configuration) Close() {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		for _, s := range c.allServers() {
			s.client.Close()
		}
	}()
	select {
	case <-closed:
	case <-time.After(closeTimeout):
	}
}

// Records is the interface for reading and changing any lock on a server, no matter which client holds it.
type Records interface {
	Record(ctx context.Context, timeout time.Duration, name string) (protocol.Record, error)
	ForceRelease(ctx context.Context, timeout time.Duration, name, owner, value string, extraTTL time.Duration) (protocol.Answer, error)
}

// Records gives access to the locks on the server.
func (s *Server) Records() Records { return s.Pool.(Records) }
