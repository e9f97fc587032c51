package redsync

import (
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4/redis/redigo"
	client "github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync/redis"
)

// A scriptsOnly is a pool and a connection of redigo that knows only scripts. Its key has the value "mine".
type scriptsOnly struct{ client.Conn }

func (s scriptsOnly) Get() client.Conn                                { return s }
func (s scriptsOnly) GetContext(context.Context) (client.Conn, error) { return s, nil }

func (scriptsOnly) Do(command string, args ...any) (any, error) {
	switch args[0] {
	case getScript.Hash:
		return []byte("mine"), nil
	case pttlScript.Hash:
		return int64(time.Hour / time.Millisecond), nil
	}
	panic("unexpected " + command)
}

// A withGet is a connection of an unknown type that implements only Get.
type withGet struct{ redis.Conn }

func (withGet) Get(string) (string, error) { return "mine", nil }

func TestReadingWithoutGetOrPTTL(t *testing.T) {
	original, _ := redigo.NewPool(scriptsOnly{}).Get(t.Context())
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
		"a pool of redsync": {original, result{state: protocol.Yes, ttl: time.Hour}, result{state: protocol.Yes}},
		"no PTTL":           {withGet{}, result{state: protocol.Yes}, result{err: errUnreadable}},
		"no Get":            {struct{ redis.Conn }{}, result{err: errUnreadable}, result{state: protocol.Other}},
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
