package search

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// An identity is what INFO tells about one run of a server.
type identity struct {
	run, replication string
	predecessor      string // the replication id of the master that the server has been a replica of
	started          time.Time
	loaded           bool // the server has started from an append-only file
	received         int  // the bytes that the server has received as a replica
}

// These are the ways in which a server is replaced. The first three are values of the knob restart.
const (
	withData   = "with-data"   // a restart from an append-only file
	empty      = "empty"       // a restart without any file
	failover   = "failover"    // the promotion of a replica that has all writes
	lostWrites = "lost-writes" // a restart from an append-only file that lacks all locks, which no client can notice
)

// oldIdentity returns the identity of a server that has been running for a day.
func oldIdentity() *identity {
	return &identity{run: newID(), replication: newID(), predecessor: fmt.Sprintf("%040d", 0), started: time.Now().Add(-24 * time.Hour)}
}

func newID() string {
	return fmt.Sprintf("%016x%016x%08x", rand.Uint64(), rand.Uint64(), rand.Uint32())
}

// successor returns the identity of the server that takes over at the given time.
func (id *identity) successor(how string, at time.Time) *identity {
	next := oldIdentity()
	if how == failover {
		next.predecessor = id.replication
		next.received = 4096
	} else {
		next.started = at
		next.loaded = how != empty
	}
	return next
}

// info returns a section of INFO as Redis 7 words it, or "" for a section that is left to miniredis.
func (id *identity) info(section string) string {
	switch now := time.Now(); section {
	case "replication":
		return fmt.Sprintf("# Replication\r\nrole:master\r\nmaster_replid:%s\r\nmaster_replid2:%s\r\n", id.replication, id.predecessor)
	case "server":
		return fmt.Sprintf("# Server\r\nredis_mode:standalone\r\nrun_id:%s\r\nserver_time_usec:%d\r\nuptime_in_seconds:%d\r\n",
			id.run, now.UnixMicro(), now.Unix()-id.started.Unix())
	case "stats":
		return fmt.Sprintf("# Stats\r\ntotal_net_repl_input_bytes:%d\r\nevicted_keys:0\r\n", id.received)
	case "persistence":
		if id.loaded {
			return "# Persistence\r\naof_enabled:1\r\naof_last_rewrite_time_sec:-1\r\naof_current_size:4096\r\naof_base_size:88\r\n"
		}
		return "# Persistence\r\naof_enabled:0\r\naof_last_rewrite_time_sec:-1\r\n"
	}
	return ""
}
