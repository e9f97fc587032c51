package recipes

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"
)

// A journal is a Journal in memory. Like a database, it rejects calls whose context has ended.
type journal struct {
	days sync.Map
	err  error // the error of Has
}

func (j *journal) Has(ctx context.Context, day string) (bool, error) {
	_, has := j.days.Load(day)
	return has, errors.Join(ctx.Err(), j.err)
}

func (j *journal) Add(ctx context.Context, day string) error {
	if ctx.Err() == nil {
		j.days.Store(day, true)
	}
	return ctx.Err()
}

// addDaily adds a replica that calls Daily for a job of five minutes. The call must succeed, unless the replica stops.
func (s *service) addDaily(j *journal, day string) *replica {
	return s.add(func(r *replica) {
		if err := Daily(r.ctx, r.locker, j, day, s.job(r, 5*time.Minute)); err != nil && r.ctx.Err() == nil {
			s.Error(err)
		}
	})
}

// Neither a standby nor a late replica repeats a finished job, even if Redis has lost its data. The next day has a run.
func TestDailyRunsOnce(t *testing.T) {
	withAndWithoutDelay(t, func(s *service) {
		var j journal
		first := s.addDaily(&j, "Monday")
		s.addDaily(&j, "Monday")
		s.addDaily(&j, "Monday")
		s.sleepUntil(2 * time.Hour)
		if keys := s.server.Keys(); len(keys) > 0 {
			s.Errorf("got the keys %v, want all standbys to have returned", keys)
		}
		s.server.Clear()
		s.addDaily(&j, "Monday")
		s.sleepUntil(24 * time.Hour)
		next := s.addDaily(&j, "Tuesday")
		s.sleepUntil(26 * time.Hour)
		s.wantRuns(run{first, 0, true}, run{next, 24 * time.Hour, true})
	})
}

func TestDailyStandbyTakesOver(t *testing.T) {
	for name, test := range map[string]struct {
		fault func(*replica)
		pause time.Duration
	}{
		"killed":  {(*replica).kill, expiry + time.Second},
		"cut off": {(*replica).disconnect, expiry + time.Second},
		"stopped": {func(r *replica) { r.stop() }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withAndWithoutDelay(t, func(s *service) {
				var j journal
				first, standby := s.addDaily(&j, "Monday"), s.addDaily(&j, "Monday")
				time.Sleep(100 * time.Millisecond) // otherwise, the last replica would ask in the very millisecond of the expiry
				s.addDaily(&j, "Monday")
				s.sleepUntil(time.Minute)
				test.fault(first)
				s.sleepUntil(2 * time.Minute)
				first.reconnect()
				s.sleepUntil(3 * time.Hour)
				s.wantRuns(run{first, 0, false}, run{standby, time.Minute + test.pause, true})
			})
		})
	}
}

// Without a standby, the replica that has lost the lock repeats the job when it reaches the server again.
func TestDailyRepeatsAfterOutage(t *testing.T) {
	withAndWithoutDelay(t, func(s *service) {
		only := s.addDaily(new(journal), "Monday")
		s.sleepUntil(time.Minute)
		only.disconnect()
		s.sleepUntil(2 * time.Minute)
		only.reconnect()
		s.sleepUntil(3 * time.Hour)
		s.wantRuns(run{only, 0, false}, run{only, 2*time.Minute + expiry, true})
	})
}

// A pod receives SIGTERM just as its job finishes.
func TestDailyRecordsJobOfStoppedPod(t *testing.T) {
	withAndWithoutDelay(t, func(s *service) {
		var j journal
		first := s.add(func(r *replica) {
			Daily(r.ctx, r.locker, &j, "Monday", func(ctx context.Context) error {
				defer r.stop()
				return s.job(r, time.Minute)(ctx)
			})
		})
		s.addDaily(&j, "Monday")
		s.sleepUntil(2 * time.Hour)
		s.wantRuns(run{first, 0, true})
	})
}

// The caller receives the error of the job or of the journal, and a standby runs the job.
func TestDailyFails(t *testing.T) {
	failure := errors.New("the disk is full")
	withAndWithoutDelay(t, func(s *service) {
		var j journal
		s.add(func(r *replica) {
			if err := Daily(r.ctx, r.locker, &journal{err: failure}, "Monday", s.job(r, 5*time.Minute)); !errors.Is(err, failure) {
				s.Errorf("got %v, want the error of the journal", err)
			}
		})
		s.add(func(r *replica) {
			if err := Daily(r.ctx, r.locker, &j, "Monday", func(context.Context) error { return failure }); err != failure {
				s.Errorf("got %v, want the error of the job", err)
			}
		})
		standby := s.addDaily(&j, "Monday")
		s.sleepUntil(2 * time.Hour)
		s.wantRuns(run{standby, 2*time.Second + 2*s.delay, true})
	})
}
