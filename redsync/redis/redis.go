// Package redis defines the interface between package redsync and a Redis client library. Its types are aliases for
// types of github.com/go-redsync/redsync/v4/redis. The same pools therefore work with redsync and with its replacement.
package redis

import "github.com/go-redsync/redsync/v4/redis"

type (
	// A Pool returns connections. The pools of redlatch's packages, such as redsync/redis/redigo, also implement the
	// interface pool.Pool of redlatch. Package redsync then uses this interface instead of connections.
	Pool = redis.Pool

	// A Conn is a connection to a server.
	Conn = redis.Conn

	// A Script is a Lua script: its text, the SHA-1 of the text in hexadecimal, and the number of its keys.
	Script = redis.Script
)

// NewScript returns a Script. If keyCount is negative, the first argument of Conn.Eval after the script is the number
// of keys.
func NewScript(keyCount int, src, hash string) *Script {
	return &Script{KeyCount: keyCount, Src: src, Hash: hash}
}
