package redsync

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
	dropin "github.com/redlatch/redlatch/redsync"
)

const (
	// A contender prints the messages "acquired" and "releasing". The test answers each message with "proceed". To end
	// the contender, the test answers with "finish" instead.
	acquired, releasing = "acquired", "releasing"
	proceed, finish     = "proceed", "finish"

	// The expiry is long, so that a contender keeps its lock even if this machine stalls for a while. Otherwise a
	// second process could acquire the lock, and the test would report an error.
	contenderExpiry = time.Minute

	manyTries = 1_000_000

	// upgradeWork is how long a contender holds the lock in the upgrade steps that use three or five nodes. It is so
	// long that the lock is almost never free. The earlier steps use the shorter app.WorkTime, because redsync clients poll
	// and would rarely find the lock free.
	upgradeWork = 80 * time.Millisecond
)

// contend is the main function of a contender. It repeatedly acquires the lock, works, and releases the lock. It prints
// a message after it has acquired the lock, and another message before it releases the lock. After each message, it
// waits for an answer on its standard input. If library is "none", contend uses no lock.
func contend(library, name string, addresses []string) error {
	lock, unlock, end, err := contenderLock(library, name, addresses)
	if err != nil {
		return err
	}
	answers := bufio.NewScanner(os.Stdin)
	send := func(text string) (answer string, err error) {
		if _, err := fmt.Println(text); err != nil {
			return "", err
		}
		if !answers.Scan() {
			return "", errors.New("the test has closed the standard input")
		}
		return answers.Text(), answers.Err()
	}
	for {
		fence, err := lock()
		if err != nil {
			return fmt.Errorf("Lock: %w", err)
		}
		report := acquired
		if fence > 0 {
			report = fmt.Sprint(acquired, " ", fence)
		}
		if _, err := send(report); err != nil {
			return err
		}
		work := app.WorkTime
		if strings.ContainsAny(library, "35") {
			work = upgradeWork
		}
		time.Sleep(work) // simulates work under the lock
		answer, err := send(releasing)
		if err != nil {
			return err
		}
		if ok, err := unlock(); !ok || err != nil {
			return fmt.Errorf("Unlock: %v, %w", ok, err)
		}
		if answer == finish {
			return end() // waits until slow nodes have released the lock, too
		}
		// Without this pause, clients that poll would never acquire the lock.
		time.Sleep(5*time.Millisecond + rand.N(25*time.Millisecond))
	}
}

// contenderLock returns functions that lock and unlock a mutex of the given library. The first function returns the
// fencing token, or 0 if the lock has no token. The process must call the third function before it exits.
//
// If library is "redsync/1", redsync uses only the first node. If library is "upgrade/1+3", the mutex is a redlatch
// mutex with fencing tokens, configured for step "1+3" of an upgrade. See app.StepLocker for the step names.
func contenderLock(library, name string, addresses []string) (lock func() (uint64, error), unlock func() (bool, error), end func() error, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), suite.ContentionTimeout)
	_ = cancel // the context is needed until the process ends
	end = func() error { return nil }
	dial := func(address string) *redis.Pool {
		return &redis.Pool{MaxIdle: 10, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", address) }}
	}
	plain := func(lock func(context.Context) error) func() (uint64, error) {
		return func() (uint64, error) { return 0, lock(ctx) }
	}
	library, step, _ := strings.Cut(library, "/")
	switch library {
	case "upgrade":
		locker := app.StepLocker(step, addresses, func(address string) pool.Pool { return redigo.NewPool(dial(address)) })
		m := locker.NewMutex(name, redlatch.WithExpiry(contenderExpiry), redlatch.WithFence())
		return func() (uint64, error) {
			err := m.Lock(ctx)
			return m.Fence(), err
		}, mutexAdapter{m}.Unlock, func() error { return locker.Close(ctx) }, nil
	case "redsync":
		var pools []redsyncredis.Pool
		if step != "" {
			addresses = addresses[:1]
		}
		for _, address := range addresses {
			pools = append(pools, redsyncredigo.NewPool(dial(address)))
		}
		m := redsync.New(pools...).NewMutex(name, redsync.WithExpiry(contenderExpiry),
			redsync.WithTries(manyTries), redsync.WithRetryDelayFunc(app.ContenderDelay))
		return plain(m.LockContext), m.Unlock, end, nil
	case "redlatch":
		var pools []pool.Pool
		for _, address := range addresses {
			pools = append(pools, redigo.NewPool(dial(address)))
		}
		locker := redlatch.New(pools...)
		m := locker.NewMutex(name, redlatch.WithExpiry(contenderExpiry))
		return plain(m.Lock), mutexAdapter{m}.Unlock, func() error { return locker.Close(ctx) }, nil
	case app.RootReplaced, app.AllReplaced:
		var pools []redsyncredis.Pool
		for _, address := range addresses {
			pools = append(pools, app.DropinPools[library](dial(address)))
		}
		rs := dropin.New(pools...)
		m := rs.NewMutex(name, dropin.WithExpiry(contenderExpiry),
			dropin.WithTries(manyTries), dropin.WithRetryDelayFunc(app.ContenderDelay))
		return plain(m.LockContext), m.Unlock, func() error { return rs.Redlatch().Close(ctx) }, nil
	case "none":
		return plain(func(context.Context) error { return nil }), func() (bool, error) { return true, nil }, end, nil
	}
	return nil, nil, nil, fmt.Errorf("unknown library %q", library)
}
