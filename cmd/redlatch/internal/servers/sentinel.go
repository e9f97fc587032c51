package servers

import (
	"context"
	"net"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/quorum"
)

// mergeNamesakes handles masters in --from and --to that have the same name, but no Sentinel in common. Many masters are
// called mymaster, so only the Sentinels can tell whether such a pair is one server. If it counted twice, each client
// would find its own key there. Without an answer, the pair counts as two servers, which never allows two holders.
func (c *Configuration) mergeNamesakes(access Access) error {
	for j := len(c.Servers) - 1; j >= 0 && !c.from.Has(j); j-- {
		s := c.Servers[j]
		i := slices.IndexFunc(c.Servers[:j], func(other *Server) bool { return other.Name == s.Name })
		if i < 0 {
			continue
		}
		var from, to string
		var both sync.WaitGroup
		both.Go(func() { from = c.masterOf(c.Servers[i]) })
		both.Go(func() { to = c.masterOf(s) })
		both.Wait()
		if from == "" || to == "" {
			access.warnf("%s counts as two masters, because its Sentinels in --from or --to do not name it", display.Text(s.Name))
		}
		if from == "" || from != to {
			s.Name += " at " + s.options.Addrs[0]
			continue
		}
		if err := c.Servers[i].merge(s, access); err != nil {
			return err
		}
		below := quorum.First(j)
		c.Servers, c.to = slices.Delete(c.Servers, j, j+1), (c.to&below | c.to>>1&^below).With(i)
	}
	return nil
}

// masterOf returns the address that the fastest Sentinel of s gives for its master, or "" if no Sentinel does so in time.
func (c *Configuration) masterOf(s *Server) string {
	ctx, cancel := context.WithTimeout(context.Background(), c.Patience())
	defer cancel()
	answers := make(chan string, len(s.options.Addrs))
	for _, addr := range s.options.Addrs {
		o := &redis.Options{
			Addr: addr, Username: s.options.SentinelUsername, Password: s.options.SentinelPassword,
			ContextTimeoutEnabled: true, DialerRetries: 1, MaxRetries: -1, DisableIdentity: true,
		}
		if s.transport.encrypted {
			o.Dialer = s.transport.dialer(s.options.Addrs, c.Patience(), c.Patience(), func(string) {})
		}
		name := s.options.MasterName
		go func() {
			sentinel, master := redis.NewSentinelClient(o), ""
			defer sentinel.Close()
			if parts, err := sentinel.GetMasterAddrByName(ctx, name).Result(); err == nil && len(parts) == 2 {
				master = canonical(net.JoinHostPort(parts[0], parts[1]))
			}
			answers <- master
		}()
	}
	for range s.options.Addrs {
		select {
		case master := <-answers:
			if master != "" {
				return master
			}
		case <-ctx.Done():
			return ""
		}
	}
	return ""
}
