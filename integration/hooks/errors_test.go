package hooks

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	original8 "github.com/go-redsync/redsync/v4/redis/goredis/v8"
	original9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	originalrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/valkeygo"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
	goredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	goredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
	"github.com/redlatch/redlatch/redsync/redis/redigo"
	"github.com/redlatch/redlatch/redsync/redis/rueidis"
)

var wordings = map[string]wording{
	"wrapped":          func(_ any, err error) error { return fmt.Errorf("cache: %w", err) },
	"only the text":    func(_ any, err error) error { return errors.New(err.Error()) },
	"reworded":         func(_ any, err error) error { return fmt.Errorf("REDIS failed (%v)", err) },
	"with the command": func(args any, err error) error { return fmt.Errorf("%v: %v", args, err) },
}

var wordingPools = map[string]func(t *testing.T, addr string, w wording) redis.Pool{
	"go-redis 9": func(t *testing.T, addr string, w wording) redis.Pool {
		return goredis9.NewPool(w.hook().client9(t, addr))
	},
	"go-redis 8": func(t *testing.T, addr string, w wording) redis.Pool {
		return goredis8.NewPool(w.hook().client8(t, addr))
	},
	"redigo": func(t *testing.T, addr string, w wording) redis.Pool {
		return redigo.NewPool(w.redigo(t, addr))
	},
	"rueidis": func(t *testing.T, addr string, w wording) redis.Pool {
		return rueidis.NewPool(rueidiscompat.NewAdapter(w.rueidis(t, addr)))
	},
	"redsync's go-redis 9": func(t *testing.T, addr string, w wording) redis.Pool {
		return original9.NewPool(w.hook().client9(t, addr))
	},
	"redsync's go-redis 8": func(t *testing.T, addr string, w wording) redis.Pool {
		return original8.NewPool(w.hook().client8(t, addr))
	},
	"redsync's rueidis": func(t *testing.T, addr string, w wording) redis.Pool {
		return originalrueidis.NewPool(rueidiscompat.NewAdapter(w.rueidis(t, addr)))
	},
}

// refusals lists replies to scripts with helper keys, which redsync never sends.
var refusals = []string{
	"",
	"NOPERM No permissions to access a key",
	"CROSSSLOT Keys in request don't hash to the same slot",
	"ERR The user executing the script can't run this command or subcommand",
}

// withEachWording runs a test on servers that have loaded no script.
func withEachWording(t *testing.T, test func(t *testing.T, addr string, w wording)) {
	for name, w := range wordings {
		for _, refusal := range refusals {
			t.Run(fmt.Sprintf("%s/%.9s", name, refusal), func(t *testing.T) {
				server := protocoltest.NewServer(t)
				server.RefuseHelperKeys(refusal)
				server.Answer("GET", "$-1") // as if the key had just expired
				test(t, server.Addr(), w)
			})
		}
	}
}

// quotesNull reports whether a wrapper of rueidis or valkey-go has turned a null reply into an error. Redsync returns that
// error too. Its text cannot prove that the lock is taken: see TestQuotedReplyDecidesNothing.
func quotesNull(err error) bool { return err != nil && strings.Contains(err.Error(), " nil message") }

func (w wording) dropsType() bool { return !errors.Is(w(nil, io.EOF), io.EOF) }

func TestDropInWithChangedErrors(t *testing.T) {
	for name, open := range wordingPools {
		t.Run(name, func(t *testing.T) {
			withEachWording(t, func(t *testing.T, addr string, w wording) {
				options := []redsync.Option{redsync.WithExpiry(time.Hour), redsync.WithTries(2), redsync.WithRetryDelay(time.Millisecond)}
				holder := redsync.New(open(t, addr, w)).NewMutex("job", options...)
				rival := redsync.New(open(t, addr, w)).NewMutex("job", options...)
				must(t, holder.Lock())
				for _, lock := range []func() error{rival.TryLock, rival.Lock} {
					err := lock()
					asInRedsync := quotesNull(err) && (w.dropsType() || name == "redsync's rueidis")
					if !errors.As(err, new(*redsync.ErrTaken)) && !asInRedsync {
						t.Errorf("got %.200v, want ErrTaken", err)
					}
				}
				for _, call := range []func() (bool, error){holder.Extend, holder.Unlock} {
					if ok, err := call(); !ok || err != nil {
						t.Errorf("got %v, %.200v, want true", ok, err)
					}
				}
			})
		})
	}
}

func TestValkeyWithChangedErrors(t *testing.T) {
	withEachWording(t, func(t *testing.T, addr string, w wording) {
		holder := redlatch.New(valkeygo.NewPool(w.valkey(t, addr))).NewMutex("job", redlatch.WithExpiry(time.Hour))
		rival := redlatch.New(valkeygo.NewPool(w.valkey(t, addr))).NewMutex("job")
		must(t, holder.Lock(t.Context()))
		err := rival.TryLock(t.Context())
		asInRedsync := quotesNull(err) && w.dropsType()
		if !errors.Is(err, redlatch.ErrTaken) && !asInRedsync {
			t.Errorf("got %v, want ErrTaken", err)
		}
		must(t, holder.Extend(t.Context()))
		must(t, holder.Unlock(t.Context()))
	})
}
