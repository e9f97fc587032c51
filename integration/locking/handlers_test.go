//go:build !short

package locking

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	goredis9 "github.com/redis/go-redis/v9"
	"github.com/valyala/fasthttp"

	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
	dropinredis "github.com/redlatch/redlatch/redsync/redis"
	dropingoredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
)

// tenantValue is the key of the tenant in a context. Gin looks up its own values only by strings.
const tenantValue = "tenant"

// A tenantHandler serves a request with the framework's own context.
type tenantHandler func(ctx context.Context, tenant, call string) error

// frameworks contains a function for each web framework that reuses the context of a request for later requests. The
// function starts a server, and returns its URL.
var frameworks = map[string]func(t *testing.T, handle tenantHandler) string{
	"gin": func(t *testing.T, handle tenantHandler) string {
		gin.SetMode(gin.ReleaseMode)
		router := gin.New()
		router.GET("/", func(c *gin.Context) {
			c.Set(tenantValue, c.Query("tenant"))
			if err := handle(c, c.Query("tenant"), c.Query("call")); err != nil {
				c.String(http.StatusInternalServerError, "%v", err)
			}
		})
		server := httptest.NewServer(router)
		t.Cleanup(server.Close)
		return server.URL
	},
	"fasthttp": func(t *testing.T, handle tenantHandler) string {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		suite.Must(t, err)
		app.CloseAfter(t, listener)
		go fasthttp.Serve(listener, func(c *fasthttp.RequestCtx) {
			tenant := string(c.QueryArgs().Peek("tenant"))
			c.SetUserValue(tenantValue, tenant)
			if err := handle(c, tenant, string(c.QueryArgs().Peek("call"))); err != nil {
				c.Error(err.Error(), http.StatusInternalServerError)
			}
		})
		return "http://" + listener.Addr().String()
	},
}

// Handlers pass the framework's context to contended locks, and a hook derives the prefix of the keys from that context.
// The commands to a slow server outlast their handlers. Run this test with -race.
func TestContextsOfWebFrameworks(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest[1:], suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		for name, serve := range frameworks {
			t.Run(name, func(t *testing.T) {
				var faults tenantFaults
				var pools []dropinredis.Pool
				for i, s := range nodes {
					c := goredis9.NewClient(&goredis9.Options{Addr: s.Addr(), ReadTimeout: suite.Timeout})
					app.CloseAfter(t, c)
					hook := tenantChecker{faults: &faults}
					if i == 2 {
						hook.delay = 20 * time.Millisecond
					}
					c.AddHook(hook)
					pools = append(pools, dropingoredis9.NewPool(c))
				}
				rs := dropin.New(pools...)
				requestAsTenants(t, serve(t, lockingHandler(rs)))
				suite.Must(t, rs.Redlatch().Close(suite.Context(t)))
				faults.Range(func(fault, _ any) bool {
					t.Error(fault)
					return true
				})
			})
		}
	})
}

// lockingHandler returns a handler that holds a lock briefly. The name of the lock contains the tenant.
func lockingHandler(rs *dropin.Redsync) tenantHandler {
	// The work takes real time, so that concurrent requests have to wait. No assertion depends on its duration.
	work := func(context.Context) error { time.Sleep(time.Millisecond); return nil }
	return func(ctx context.Context, tenant, call string) error {
		name := "job-of-" + tenant
		if call == "Do" {
			return rs.Redlatch().Do(ctx, name, work, app.LongTimeout)
		}
		m := rs.NewMutex(name, dropin.WithExpiry(10*time.Minute), dropin.WithTries(1000))
		if err := m.LockContext(ctx); err != nil {
			return err
		}
		work(ctx)
		_, err := m.UnlockContext(ctx)
		return err
	}
}

// requestAsTenants sends requests on several connections. Each connection changes its tenant with each request.
func requestAsTenants(t *testing.T, url string) {
	var connections sync.WaitGroup
	for i := range 6 {
		connections.Go(func() {
			client := &http.Client{Transport: &http.Transport{}, Timeout: suite.Timeout}
			defer client.CloseIdleConnections()
			for j := range 12 {
				query := fmt.Sprintf("/?tenant=%c&call=%s", 'a'+(i+j)%3, []string{"Do", "LockContext"}[j%2])
				if err := getOK(client, url+query); err != nil {
					t.Errorf("%s: %v", query, err)
					return
				}
			}
		})
	}
	connections.Wait()
}

func getOK(client *http.Client, url string) error {
	response, err := client.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return errors.New(string(body))
	}
	return err
}

// tenantFaults is a set of messages. A hook cannot report them itself, because it might run after its test.
type tenantFaults struct{ sync.Map }

// A tenantChecker is a hook that adds the tenant to all keys, and records commands without the right tenant.
type tenantChecker struct {
	faults *tenantFaults
	delay  time.Duration // passes before the hook reads the context
}

func (tenantChecker) DialHook(next goredis9.DialHook) goredis9.DialHook { return next }

func (h tenantChecker) ProcessHook(next goredis9.ProcessHook) goredis9.ProcessHook {
	return func(ctx context.Context, cmd goredis9.Cmder) error {
		h.prefix(ctx, cmd)
		return next(ctx, cmd)
	}
}

func (h tenantChecker) ProcessPipelineHook(next goredis9.ProcessPipelineHook) goredis9.ProcessPipelineHook {
	return func(ctx context.Context, cmds []goredis9.Cmder) error {
		for _, cmd := range cmds {
			h.prefix(ctx, cmd)
		}
		return next(ctx, cmds)
	}
}

func (h tenantChecker) prefix(ctx context.Context, cmd goredis9.Cmder) {
	if cmd.Name() == "hello" || cmd.Name() == "client" { // go-redis sets up a connection
		return
	}
	time.Sleep(h.delay) // keeps the command to the slow server under way after its handler has returned
	tenant, _ := ctx.Value(tenantValue).(string)
	if tenant == "" {
		h.faults.Store(cmd.Name()+" has no tenant", true)
	}
	if first := rewrite(ctx, func(context.Context) string { return tenant + ":" }, cmd.Args()); first > 0 && first < len(cmd.Args()) {
		key := fmt.Sprint(cmd.Args()[first])
		if _, owner, ok := strings.Cut(key, "job-of-"); ok && !strings.HasPrefix(owner, tenant) {
			h.faults.Store(cmd.Name()+" has reached the key "+key, true)
		}
	}
}
