package pool_test

import (
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/pooltest"
)

func TestDriverOfTheExample(t *testing.T) {
	pooltest.RunCommander(t, protocoltest.NewServer(t).Addr(), func(_ testing.TB, addr string) pool.Commander { return driver{addr} })
}

func TestLockersOverACommanderExcludeEachOther(t *testing.T) {
	d := driver{protocoltest.NewServer(t).Addr()}
	holder, rival := redlatch.New(pool.NewRedis(d)), redlatch.New(pool.NewRedis(d))
	err := holder.Do(t.Context(), "lock", func(ctx context.Context) error {
		if err := rival.NewMutex("lock").TryLock(t.Context()); !errors.Is(err, redlatch.ErrTaken) {
			t.Errorf("the rival got %v, want ErrTaken", err)
		}
		return nil
	}, redlatch.WithExpiry(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
}

func TestNilCommander(t *testing.T) {
	for _, c := range []pool.Commander{nil, (*driver)(nil)} {
		if err := redlatch.New(pool.NewRedis(c)).NewMutex("lock").TryLock(t.Context()); !errors.Is(err, redlatch.ErrConfig) {
			t.Errorf("got %v for the Commander %#v, want ErrConfig", err, c)
		}
	}
}

func TestScripts(t *testing.T) {
	scripts := pool.Scripts()
	if got, want := len(scripts), len(protocol.Scripts()); got != want {
		t.Errorf("got %d scripts, want %d", got, want)
	}
	for name, s := range scripts {
		if want := fmt.Sprintf("%x", sha1.Sum([]byte(s.Text))); s.Hash != want {
			t.Errorf("%s has the hash %s, want %s", name, s.Hash, want)
		}
	}
}
