package check

import "time"

// An Inspection describes a node. Unknown strings are empty, and unknown numbers are -1.
type Inspection struct {
	Server  string `json:"server"` // for example "redis" or "valkey"
	Version string `json:"version"`
	Mode    string `json:"mode"`    // "standalone", "cluster" or "sentinel"
	Role    string `json:"role"`    // "master" or "replica"
	RunID   string `json:"run_id"`  // identifies the server process
	History string `json:"history"` // the replication ID, which replicas share with their master

	Uptime time.Duration `json:"uptime_ns"` // in whole seconds

	Persistence Persistence `json:"persistence"`
	Memory      Memory      `json:"memory"`

	Replicas    int          `json:"replicas"`               // the number of connected replicas
	MinReplicas *MinReplicas `json:"min_replicas,omitempty"` // nil if unknown

	ClusterTimeout time.Duration `json:"cluster_timeout_ns,omitempty"` // cluster-node-timeout; 0 if unknown, or without a cluster

	RoundTrip time.Duration `json:"round_trip_ns"`   // shortest of several round trips; 0 if the node has not replied
	Clock     *Clock        `json:"clock,omitempty"` // nil if unknown
}

// Persistence describes what a server writes to disk. Unknown fields are empty.
type Persistence struct {
	Log       string `json:"log"`       // "yes" if the server writes an append-only file, or "no"
	Fsync     string `json:"fsync"`     // when the server syncs that file to disk: "always", "everysec" or "no"
	Snapshots string `json:"snapshots"` // when the server saves a snapshot, such as "3600 1 300 100", or "no"
}

// Memory describes the memory of a server.
type Memory struct {
	Used   int64  `json:"used"`   // bytes
	Max    int64  `json:"max"`    // the limit in bytes; 0 means no limit
	Policy string `json:"policy"` // what the server does at the limit, such as "noeviction" or "allkeys-lru"
}

// MinReplicas describes when a master refuses writes: if fewer than ToWrite replicas have answered
// within MaxLag. If either field is 0, the master accepts writes without any replica.
type MinReplicas struct {
	ToWrite int           `json:"to_write"`   // min-replicas-to-write
	MaxLag  time.Duration `json:"max_lag_ns"` // min-replicas-max-lag, in whole seconds
}

// LimitsWrites reports whether the master is known to refuse writes when it has lost its replicas. The receiver may be nil.
func (m *MinReplicas) LimitsWrites() bool { return m != nil && m.ToWrite > 0 && m.MaxLag > 0 }

// A Clock compares a node's clock with the clock of this machine. The Offset is positive if the
// node's clock is ahead. The Offset can be wrong by up to Error, which is half a round trip.
type Clock struct {
	Offset time.Duration `json:"offset_ns"`
	Error  time.Duration `json:"error_ns"`
}
