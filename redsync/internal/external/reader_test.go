package external

import (
	"crypto/sha1"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync/redis"
)

// A withGet is a connection of an unknown type that implements only Get.
type withGet struct{ redis.Conn }

func (withGet) Get(string) (string, error) { return "mine", nil }

func TestReadingWithoutGetOrPTTL(t *testing.T) {
	type result struct {
		state protocol.State
		ttl   time.Duration
		err   error
	}
	req := protocol.Request{Name: "name", Value: "mine", Expiry: time.Hour}
	for name, test := range map[string]struct {
		conn         redis.Conn
		read, notSet result
	}{
		"no PTTL": {withGet{}, result{state: protocol.Yes}, result{err: errUnreadable}},
		"no Get":  {struct{ redis.Conn }{}, result{err: errUnreadable}, result{state: protocol.Other}},
	} {
		a, err := readKey(test.conn, req)
		if got := (result{a.State, a.TTL, err}); got != test.read {
			t.Errorf("%s: readKey: got %v, want %v", name, got, test.read)
		}
		a, err = notSet(test.conn, req, time.Now())
		if got := (result{a.State, a.TTL, err}); got != test.notSet || errors.Is(err, pool.ErrNotSent) {
			t.Errorf("%s: notSet: got %v, want %v without ErrNotSent", name, got, test.notSet)
		}
	}
}

func TestHashesOfTheReadingScripts(t *testing.T) {
	for _, s := range []*redis.Script{getScript, pttlScript} {
		if want := fmt.Sprintf("%x", sha1.Sum([]byte(s.Src))); s.Hash != want {
			t.Errorf("got %s, want %s", s.Hash, want)
		}
	}
}
