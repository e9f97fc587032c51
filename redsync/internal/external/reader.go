package external

import (
	"errors"
	"reflect"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/redsync/redis"
)

// A reader is a connection whose methods Get and PTTL do not panic. Redsync locks without these methods, so a pool or
// the client behind it might lack them.
//
// A connection of the original redsync then reads the key with a script. Other connections do not, because a pool that
// imitates Redis could mistake that script for a release. Their missing method returns the zero value, and the error below.
type reader struct {
	redis.Conn
	withoutGet, withoutPTTL error
}

var (
	errUnreadable = errors.New("the pool cannot read the lock, because the method Get or PTTL of its connection has panicked")

	getScript  = redis.NewScript(1, "return redis.call('GET', KEYS[1])", "d3c21d0c2b9ca22f82737626a27bcaf5d288f99f")
	pttlScript = redis.NewScript(1, "return redis.call('PTTL', KEYS[1])", "43761249a5e42637f9639eea2ce4f422c1a8fcd1")
)

// Get implements [redis.Conn].
func (r reader) Get(name string) (value string, err error) {
	if driver.Try(func() { value, err = r.Conn.Get(name) }) {
		return value, err
	}
	reply, err := r.byScript(getScript, name, r.withoutGet)
	text, _ := reply.(string)
	bytes, _ := reply.([]byte) // from redigo
	return text + string(bytes), err
}

// PTTL implements [redis.Conn].
func (r reader) PTTL(name string) (ttl time.Duration, err error) {
	if driver.Try(func() { ttl, err = r.Conn.PTTL(name) }) {
		return ttl, err
	}
	reply, err := r.byScript(pttlScript, name, r.withoutPTTL)
	milliseconds, _ := reply.(int64)
	return time.Duration(milliseconds) * time.Millisecond, err
}

// byScript returns the reply of a script that reads a key. It returns the error "otherwise" if the pool is of an unknown type.
func (r reader) byScript(script *redis.Script, name string, otherwise error) (reply any, err error) {
	connType := reflect.Indirect(reflect.ValueOf(r.Conn)).Type()
	if !strings.HasPrefix(connType.PkgPath(), redsyncRedis) {
		return nil, otherwise
	}
	return r.Eval(script, name, "") // hooks expect a value after the key
}
