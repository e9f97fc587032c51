package recipes

import (
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
)

// A broker is the address of the server for asynq's queues. Its clients set no deadlines, which would be in virtual time.
type broker string

func (b broker) MakeRedisClient() any {
	return redis.NewClient(&redis.Options{Addr: string(b), ReadTimeout: -2, WriteTimeout: -2, DialTimeout: time.Hour})
}

// addAsynqLeader adds a replica that uses LeadAsynq for a task that is due each minute. Each enqueued task counts as a run.
func (s *service) addAsynqLeader(server broker) *replica {
	return s.add(func(r *replica) {
		options := &asynq.SchedulerOpts{
			LogLevel:        asynq.WarnLevel,
			PostEnqueueFunc: func(_ *asynq.TaskInfo, err error) { s.end(s.begin(r), err == nil) },
		}
		err := LeadAsynq(r.ctx, r.locker, server, options, func(scheduler *asynq.Scheduler) error {
			_, err := scheduler.Register("* * * * *", asynq.NewTask("report", nil))
			return err
		})
		if r.ctx.Err() == nil {
			s.Errorf("LeadAsynq has returned early: %v", err)
		}
	})
}

// The queue receives one task a minute, while the leader is cut off from the lock, is stopped, and is killed.
func TestAsynqLeader(t *testing.T) {
	queues := miniredis.RunT(t)
	withAndWithoutDelay(t, func(s *service) {
		queues.FlushAll()
		server := broker(queues.Addr())
		first, second := s.addAsynqLeader(server), s.addAsynqLeader(server)
		s.sleepUntil(70 * time.Second)
		first.disconnect() // it still reaches the queues
		s.sleepUntil(130 * time.Second)
		first.reconnect()
		s.sleepUntil(150 * time.Second)
		second.stop()
		s.sleepUntil(190 * time.Second)
		third := s.addAsynqLeader(server)
		first.kill()
		s.sleepUntil(250 * time.Second)
		s.wantRuns(run{first, time.Minute, true}, run{second, 2 * time.Minute, true}, run{first, 3 * time.Minute, true}, run{third, 4 * time.Minute, true})
		if tasks, err := queues.List("asynq:{default}:pending"); len(tasks) != 4 {
			s.Errorf("got the tasks %v, %v, want 4", tasks, err)
		}
	})
}

func TestAsynqLeaderReturnsErrorOfRegister(t *testing.T) {
	server := broker(miniredis.RunT(t).Addr())
	withAndWithoutDelay(t, func(s *service) {
		var want error
		locker := redlatch.New(s.server).With(redlatch.WithStartDelay(s.delay))
		got := LeadAsynq(s.Context(), locker, server, &asynq.SchedulerOpts{LogLevel: asynq.WarnLevel}, func(scheduler *asynq.Scheduler) error {
			_, want = scheduler.Register("often", asynq.NewTask("report", nil))
			return want
		})
		if got == nil || got != want {
			s.Errorf("got %v, want the error of Register, %v", got, want)
		}
	})
}
