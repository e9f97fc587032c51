package guides

import (
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/hibiken/asynq"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/recipes"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// The code of package recipes works on real servers.
func TestRecipes(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		var group sync.WaitGroup
		var runs atomic.Int32
		for range 5 {
			group.Go(func() {
				err := recipes.CleanUp(t.Context(), app.Locker(t, nodes), func(context.Context) error { runs.Add(1); return nil })
				if err != nil {
					t.Error(err)
				}
			})
		}
		group.Wait()
		if runs.Load() != 1 {
			t.Errorf("five replicas have cleaned up %d times, want once", runs.Load())
		}

		var leaders [2]recipes.Leader
		var stop [2]context.CancelFunc
		for i := range leaders {
			var ctx context.Context
			ctx, stop[i] = context.WithCancel(t.Context())
			group.Go(func() {
				leaders[i].Run(ctx, app.Locker(t, nodes), func(ctx context.Context) error { <-ctx.Done(); return nil })
			})
			expect.Eventually(t, "the first replica to lead", leaders[0].Leads)
		}
		for i := range leaders {
			expect.Eventually(t, "the next replica to lead", leaders[i].Leads)
			stop[i]()
		}
		group.Wait()
	})
}

// Several instances of a service schedule the same periodic job. Any two runs of the job must still be at least half a
// period apart.
func TestSchedulerRecipe(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		const period = 2 * time.Second // the shortest that the recipe allows
		runs, start := make(chan struct{}, 1000), time.Now()
		for range 5 {
			s, err := gocron.NewScheduler()
			if err != nil {
				t.Fatal(err)
			}
			defer s.Shutdown()
			task := recipes.NewTask(app.Locker(t, nodes), "report", period, func(context.Context) error { runs <- struct{}{}; return nil })
			if _, err := s.NewJob(gocron.DurationJob(period), task); err != nil {
				t.Fatal(err)
			}
			s.Start()
		}
		for n := 1; n <= 3; n++ {
			expect.Eventually(t, "the next run", func() bool { return len(runs) >= n })
			if least := time.Duration(n-1) * period / 2; time.Since(start) < least {
				t.Errorf("%d runs took %v, want at least %v", n, time.Since(start), least)
			}
		}
	})
}

// The lock and asynq's queues are on the same server. When the leader stops, the next replica enqueues the tasks.
func TestAsynqRecipe(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		server, options := asynq.RedisClientOpt{Addr: nodes[0].Addr()}, &asynq.SchedulerOpts{LogLevel: asynq.WarnLevel}
		var group sync.WaitGroup
		defer group.Wait()
		start := func(queue string) (stop func()) {
			ctx, stop := context.WithCancel(t.Context())
			l := app.Locker(t, nodes).With(app.LongTimeout)
			group.Go(func() {
				recipes.LeadAsynq(ctx, l, server, options, func(s *asynq.Scheduler) error {
					_, err := s.Register("@every 1s", asynq.NewTask("report", nil), asynq.Queue(queue))
					return err
				})
			})
			return stop
		}
		tasks := func(queue string) int64 { return admin.Do(t, nodes[0], "LLEN", "asynq:{"+queue+"}:pending").(int64) }

		stopFirst := start("first")
		defer stopFirst()
		expect.Eventually(t, "a task of the first replica", func() bool { return tasks("first") > 0 })
		stopSecond := start("second")
		defer stopSecond()
		before := tasks("first")
		expect.Eventually(t, "two more tasks", func() bool { return tasks("first") >= before+2 })
		if n := tasks("second"); n > 0 {
			t.Errorf("the second replica has enqueued %d tasks while the first one leads", n)
		}
		stopFirst()
		expect.Eventually(t, "a task of the second replica", func() bool { return tasks("second") > 0 })
	})
}

// The service answers requests, and ends when it receives SIGTERM.
func TestServiceRecipe(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		program := filepath.Join(t.TempDir(), "service")
		if out, err := exec.Command("go", "build", "-o", program, "../recipes/service").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		address := protocoltest.UnusedAddr(t)
		cmd := exec.Command(program)
		cmd.Env = append(os.Environ(), "REDIS="+nodes[0].Addr(), "LISTEN="+address)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		defer cmd.Process.Kill()
		expect.Eventually(t, "an answer", func() bool {
			answer, err := http.Post("http://"+address+"/order/42", "", nil)
			if err != nil {
				return false
			}
			defer answer.Body.Close()
			return answer.StatusCode == http.StatusOK
		})
		expect.Eventually(t, "a leader", func() bool { return admin.Do(t, nodes[0], "EXISTS", "lock:leader") == int64(1) })
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
			t.Error(err)
		}
		admin.Do(t, nodes[0], "DEL", "lock:nightly") // in the hours after the job is due, a new replica runs it, and retains its lock
		expect.NothingLeft(t, nodes)
	})
}
