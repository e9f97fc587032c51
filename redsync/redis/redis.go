// Package redis defines the interface between package redsync and a Redis client library. Its types are aliases for
// types of github.com/go-redsync/redsync/v4/redis. A pool can therefore be passed to both the original redsync and
// package redlatch/redsync.
package redis

import "github.com/go-redsync/redsync/v4/redis"

type (
	// A Pool provides connections to a server. Pools from redlatch's packages, such as redsync/redis/redigo, also
	// implement redlatch's pool.Pool. Package redsync sends requests to such pools through that interface, and does not
	// ask them for connections.
	Pool = redis.Pool

	// A Conn is a connection to a server. The connections of redlatch's pools differ from the original ones in two
	// ways. SetNX returns an error if the expiry is 0, instead of creating a key that never expires. With redigo, Eval
	// returns text as a string instead of a byte slice.
	Conn = redis.Conn

	// A Script is a Lua script: its text, the SHA-1 of the text in hexadecimal, and the number of its keys.
	Script = redis.Script
)

// NewScript returns a Script. If keyCount is negative, pass the number of keys to Conn.Eval as the first argument after
// the script.
func NewScript(keyCount int, src, hash string) *Script {
	return &Script{KeyCount: keyCount, Src: src, Hash: hash}
}
