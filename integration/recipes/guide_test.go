package recipes

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

// A task is the work under a lock.
type task = func(context.Context) error

func TestWorkRunsUnderItsLock(t *testing.T) {
	ctx := context.Background()
	for name, run := range map[string]func(*redlatch.Locker, task) error{
		"lock:cart:7":        func(l *redlatch.Locker, work task) error { return LockAndUnlock(ctx, l, work) },
		"lock:repository:42": func(l *redlatch.Locker, work task) error { return HoldAndRelease(ctx, l, work) },
		"lock:account:3":     func(l *redlatch.Locker, work task) error { return LockBoth(ctx, l, "7", "3", work) },
		"export":             func(l *redlatch.Locker, work task) error { return LimitExports(ctx, l, work) },
		"lock:catalog":       func(l *redlatch.Locker, work task) error { return ReadTogether(ctx, l, work) },
	} {
		server := memory.New()
		other := redlatch.New(server).NewMutex(name)
		var during error
		try := func(context.Context) error { during = other.TryLock(ctx); return during }
		if err := run(redlatch.New(server), try); !errors.Is(err, during) || !errors.Is(during, redlatch.ErrTaken) {
			t.Errorf("%s during the work: got %v, and then %v, want ErrTaken", name, during, err)
		}
		if err := errors.Join(other.Lock(ctx), other.Unlock(ctx)); err != nil {
			t.Errorf("%s after the work: %v", name, err)
		}
	}
}

func TestSetUp(t *testing.T) {
	server := miniredis.RunT(t)
	err := SetUp(server.Addr()).Do(t.Context(), "report", func(context.Context) error {
		_, err := server.Get("report")
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// Tokens rise from holder to holder. In a nested call, FenceOf finds the token of the outer lock, and FromContext does not.
func TestWriteWithToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		locker := redlatch.New(memory.New())
		var tokens []uint64
		write := func(ctx context.Context, token uint64) error {
			tokens = append(tokens, token)
			return locker.Do(ctx, "lock:audit", func(ctx context.Context) error {
				outer, inner := redlatch.FenceOf(ctx, "lock:accounts"), redlatch.FromContext(ctx).Fence()
				if outer != token || inner != 0 {
					t.Errorf("got the tokens %d and %d in a nested call, want %d and 0", outer, inner, token)
				}
				return nil
			})
		}
		if err := errors.Join(WriteWithToken(t.Context(), locker, write), WriteWithToken(t.Context(), locker, write)); err != nil {
			t.Fatal(err)
		}
		if len(tokens) != 2 || tokens[0] == 0 || tokens[1] <= tokens[0] {
			t.Errorf("got the tokens %v, want two that rise", tokens)
		}
	})
}

func TestSlowOrderKeepsItsLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := memory.New()
		err := LockAndUnlock(t.Context(), redlatch.New(server), func(context.Context) error {
			time.Sleep(time.Minute)
			if err := redlatch.New(server).NewMutex("lock:cart:7").TryLock(t.Context()); !errors.Is(err, redlatch.ErrTaken) {
				t.Errorf("got %v, want ErrTaken", err)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestHungWorkIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		locker := redlatch.New(memory.New())
		hang := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		if err := ReportWithLimits(t.Context(), locker, hang); !errors.Is(err, redlatch.ErrMaxHold) {
			t.Errorf("got %v, want ErrMaxHold", err)
		}
	})
}

func TestFollowersFindTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := memory.New()
		follower := redlatch.New(server)
		var found []string
		leader := redlatch.New(server).With(redlatch.WithOwner("10.0.0.7:8080"))
		err := LeadScheduler(t.Context(), leader, func(ctx context.Context) error {
			FindLeader(ctx, follower, func(address string) { found = append(found, address) })
			ctx, stop := context.WithCancel(ctx)
			defer stop()
			FollowLeader(ctx, follower, func(address string) { found = append(found, address); stop() })
			return nil
		})
		if want := []string{"10.0.0.7:8080", "10.0.0.7:8080"}; err != nil || !slices.Equal(found, want) {
			t.Errorf("got %q and %v, want %q", found, err, want)
		}
	})
}

// The worker takes the lock over. If its job fails, the value does not survive for a retry, as docs/limits.md says.
func TestDetachedValueServesOneAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := memory.New()
		value, err := AcceptUpload(t.Context(), redlatch.New(server))
		if err != nil {
			t.Fatal(err)
		}
		worker, attempts, failure := redlatch.New(server), 0, errors.New("the disk is full")
		convert := func(context.Context) error { attempts++; return failure }
		if err := ConvertUpload(t.Context(), worker, value, convert); !errors.Is(err, failure) {
			t.Errorf("the first attempt: got %v, want the error of the job", err)
		}
		if err := ConvertUpload(t.Context(), worker, value, convert); !errors.Is(err, redlatch.ErrLost) || attempts != 1 {
			t.Errorf("the retry: got %v after %d attempts, want ErrLost after one", err, attempts)
		}
	})
}

func TestCheckServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if err := CheckServers(t.Context(), redlatch.New(memory.New(), memory.New(), memory.New())); err != nil {
			t.Error(err)
		}
		if err := CheckServers(t.Context(), redlatch.New()); !errors.Is(err, redlatch.ErrConfig) {
			t.Errorf("without a server: got %v, want ErrConfig", err)
		}
	})
}
