package recipes

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/redlatch/redlatch"
)

var eachMinute = gocron.CronJob("* * * * *", false)

// addTask adds a replica that uses NewTask for a job of the duration d.
func (s *service) addTask(definition gocron.JobDefinition, d time.Duration) *replica {
	return s.add(func(r *replica) {
		scheduler, err := gocron.NewScheduler()
		if err != nil {
			s.Error(err)
			return
		}
		defer scheduler.Shutdown()
		if _, err := scheduler.NewJob(definition, NewTask(r.locker, "report", time.Minute, s.job(r, d))); err != nil {
			s.Error(err)
		}
		scheduler.Start()
		<-r.ctx.Done()
	})
}

// A short job is due in three replicas, a second apart. It runs once a minute, even if a replica stops.
func TestTaskRunsOncePerPeriod(t *testing.T) {
	withAndWithoutDelay(t, func(s *service) {
		first := s.addTask(gocron.DurationJob(time.Minute), time.Millisecond)
		second := s.addTask(gocron.DurationJob(time.Minute), time.Millisecond)
		s.addTask(gocron.DurationJob(time.Minute), time.Millisecond)
		s.sleepUntil(150 * time.Second)
		first.stop()
		s.sleepUntil(210 * time.Second)
		s.wantRuns(run{first, time.Minute, true}, run{first, 2 * time.Minute, true}, run{second, 181 * time.Second, true})
	})
}

// A job that takes longer than the period loses its lock. It stops before another replica starts the job.
func TestTaskStopsWhenLockIsLost(t *testing.T) {
	withAndWithoutDelay(t, func(s *service) {
		first := s.addTask(eachMinute, 100*time.Second)
		s.sleepUntil(90 * time.Second)
		second := s.addTask(eachMinute, 100*time.Second)
		first.disconnect()
		s.sleepUntil(239 * time.Second)
		s.wantRuns(run{first, time.Minute, false}, run{second, 2 * time.Minute, true})
	})
}

// The server loses the key just before the job is due again. Only the start delay prevents an overlap.
func TestTaskWithDelayWhenKeyVanishes(t *testing.T) {
	inService(t, startDelay, func(s *service) {
		first := s.addTask(gocron.DurationJob(time.Minute), 100*time.Second)
		second := s.addTask(gocron.DurationJob(time.Minute), 100*time.Second)
		s.sleepUntil(121*time.Second - time.Nanosecond) // too late for a poll of the first replica, which stands by
		s.server.Clear()
		s.sleepUntil(239 * time.Second)
		s.wantRuns(run{first, time.Minute, false}, run{second, 121 * time.Second, true})
	})
}

// addGocronLeader adds a replica that uses LeadGocron for a job that is due each minute.
func (s *service) addGocronLeader(job func(*replica) func(context.Context) error) *replica {
	return s.add(func(r *replica) {
		err := LeadGocron(r.ctx, r.locker, func(scheduler gocron.Scheduler) error {
			_, err := scheduler.NewJob(eachMinute, gocron.NewTask(job(r)), gocron.WithSingletonMode(gocron.LimitModeReschedule))
			return err
		})
		if r.ctx.Err() == nil {
			s.Errorf("LeadGocron has returned early: %v", err)
		}
	})
}

// A leader that is cut off stops its job before the next leader starts the job. Later, the first replica leads again.
func TestGocronLeaderStopsWhenLockIsLost(t *testing.T) {
	withAndWithoutDelay(t, func(s *service) {
		job := func(r *replica) func(context.Context) error { return s.job(r, 70*time.Second) }
		first, second := s.addGocronLeader(job), s.addGocronLeader(job)
		s.sleepUntil(70 * time.Second)
		first.disconnect()
		s.sleepUntil(130 * time.Second)
		first.reconnect()
		s.sleepUntil(200 * time.Second)
		second.stop()
		s.sleepUntil(320 * time.Second)
		s.wantRuns(run{first, time.Minute, false}, run{second, 2 * time.Minute, true}, run{first, 4 * time.Minute, true})
	})
}

// A leader that is being stopped keeps the lock until its job has returned, even after gocron's default of 10 s.
func TestGocronLeaderWaitsForItsJob(t *testing.T) {
	withAndWithoutDelay(t, func(s *service) {
		job := func(r *replica) func(context.Context) error {
			return func(ctx context.Context) error { return s.job(r, 70*time.Second)(context.WithoutCancel(ctx)) }
		}
		first, second := s.addGocronLeader(job), s.addGocronLeader(job)
		s.sleepUntil(61 * time.Second)
		first.stop()
		s.sleepUntil(260 * time.Second)
		s.wantRuns(run{first, time.Minute, true}, run{second, 3 * time.Minute, true})
	})
}

func TestGocronLeaderReturnsErrorOfJobs(t *testing.T) {
	withAndWithoutDelay(t, func(s *service) {
		err := LeadGocron(s.Context(), redlatch.New(s.server).With(redlatch.WithStartDelay(s.delay)), func(scheduler gocron.Scheduler) error {
			_, err := scheduler.NewJob(gocron.CronJob("often", false), gocron.NewTask(func() {}))
			return err
		})
		if !errors.Is(err, gocron.ErrCronJobParse) {
			s.Errorf("got %v, want the error of NewJob", err)
		}
	})
}
