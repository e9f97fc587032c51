// Package pool connects a lock to its servers. A driver, such as the subpackage goredis, creates one [Pool] for each
// server. For a client library without a driver, implement [Commander], and call [NewRedis].
package pool

import "github.com/redlatch/redlatch/internal/protocol"

// A Pool represents one independent lock server, usually a Redis master. Only redlatch implements and calls its methods.
type Pool interface{ protocol.Asker }

// A Script is a Lua script. Hash is the SHA-1 hash of Text in hexadecimal.
type Script struct{ Hash, Text string }

// Scripts returns all scripts that a Pool sends, by name, for a proxy that allows only known scripts.
func Scripts() map[string]Script {
	scripts := make(map[string]Script)
	for name, s := range protocol.Scripts() {
		scripts[name] = Script{Hash: s.Hash, Text: s.Text}
	}
	return scripts
}
