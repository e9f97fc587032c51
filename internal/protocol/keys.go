package protocol

import (
	"strings"
	"sync/atomic"
	"time"
)

// A lock is stored in a key with the lock's name. In addition, a lock can have these helper keys.
const (
	queueKind = "queue" // the wait queue
	fenceKind = "fence" // the counter of fencing tokens

	permitsKind = "permits" // the wait queue of the permits
	offersKind  = "offers"  // the permits that are on offer
	readersKind = "readers" // the readers that hold the lock
	bookingKind = "booking" // see Request.Booking
)

// serverKeys is the prefix of all keys that belong to a server and not to a lock. Because of the
// hash tag {redlatch}, these keys are all in the same slot of a Redis Cluster.
const serverKeys = "{redlatch}:"

// maxNameWithHelpers is the length in bytes of the longest lock name that can have helper keys.
const maxNameWithHelpers = 1024

// helperKey returns the name of the key that stores a lock's wait queue or fencing token counter.
// It returns "" if the lock cannot have such helper keys. The helper key begins with the name of
// the lock, so an ACL key pattern such as app:* covers both keys. In a Redis Cluster, the helper
// key is in the same slot as the lock. No two locks have the same helper key.
func helperKey(name, kind string) string {
	switch {
	case len(name) > maxNameWithHelpers:
		return ""
	case hasHashTag(name):
		return name + ":redlatch:" + kind
	case name == "" || strings.ContainsAny(name, "{}"):
		return ""
	}
	return name + ":redlatch:{" + name + "}:" + kind
}

// HasHelperKeys reports whether a lock with this name can have a wait queue and fencing tokens. The
// name must not be empty or longer than 1024 bytes. If it contains a brace, it must contain a hash
// tag such as {user}. Otherwise, a Redis Cluster might store the lock and its helper keys on
// different servers. Some other names can have fencing tokens only: see [CanFence].
func HasHelperKeys(name string) bool { return helperKey(name, queueKind) != "" }

// CanFence reports whether a lock with this name can have fencing tokens. The name must not be
// empty. If it contains a closing brace, it must contain a hash tag such as {user}.
func CanFence(name string) bool {
	return hasHashTag(name) || name != "" && !strings.Contains(name, "}")
}

// counterKey returns the key that counts the fencing tokens of a name that [CanFence] accepts. A
// name without helper keys has the key of stored format 1, which is also in the lock's slot.
func counterKey(name string) string {
	if key := helperKey(name, fenceKind); key != "" {
		return key
	}
	if !hasHashTag(name) {
		name = "{" + name + "}"
	}
	return name + ":redlatch-fence"
}

// hasHashTag reports whether name contains a hash tag such as {user}. A Redis Cluster then computes
// the slot of the key from the hash tag alone.
func hasHashTag(name string) bool {
	_, after, found := strings.Cut(name, "{")
	return found && strings.IndexByte(after, '}') > 0
}

// IsHelperKey reports whether the key name is reserved for data other than a lock, such as a wait
// queue.
func IsHelperKey(name string) bool {
	if strings.HasPrefix(name, serverKeys) {
		return true
	}
	if !strings.Contains(name, ":redlatch:") {
		return false
	}
	for _, kind := range []string{queueKind, fenceKind, permitsKind, offersKind, readersKind, bookingKind} {
		before, found := strings.CutSuffix(name, ":"+kind)
		if !found {
			continue
		}
		tagged := strings.TrimSuffix(before, ":redlatch")
		twice := max(0, len(before)-len(":redlatch:{}")) // twice the length of the lock's name
		if helperKey(tagged, kind) == name || helperKey(before[:twice/2], kind) == name {
			return true
		}
	}
	return false
}

// keyCache caches the names of recently used locks and of their wait queues, already converted to
// type any for use as command arguments. Without the cache, acquiring and releasing a free lock
// would allocate 50% more memory.
type keyCache [64]atomic.Pointer[lockKeys]

// lockKeys contains the names of a lock's keys.
type lockKeys struct {
	name  string
	lock  any // the name field, already converted to type any
	queue any // the wait queue, or nil if the lock cannot have helper keys
}

// of returns the keys of the lock with the given name.
func (c *keyCache) of(name string) *lockKeys {
	slot := &c[hash(name)%uint32(len(c))]
	if k := slot.Load(); k != nil && k.name == name {
		return k
	}
	k := keysOf(strings.Clone(name)) // the caller might reuse the bytes of the name
	slot.Store(k)
	return k
}

func keysOf(name string) *lockKeys {
	k := &lockKeys{name: name, lock: name}
	if queue := helperKey(name, queueKind); queue != "" {
		k.queue = queue
	}
	return k
}

// hash returns the FNV-1a hash of name.
func hash(name string) uint32 {
	h := uint32(2166136261)
	for i := range len(name) {
		h = (h ^ uint32(name[i])) * 16777619
	}
	return h
}

// After a server has refused access to the wait queue of a lock, requests avoid this queue for the
// duration refusalTTL. If a Redis Cluster is moving the slot of the lock, the duration is movingTTL.
// Cluster clients retry such a refusal for dozens of milliseconds, which would delay each release.
const (
	refusalTTL = 5 * time.Second
	movingTTL  = 2 * time.Second
)

// Refusals records the wait queues to which a server has denied access. Later requests can then
// skip those queues instead of failing and being resent. The zero value is ready to use. Refusals
// is safe for concurrent use.
type Refusals struct {
	any atomic.Bool // whether there was a refusal

	// When to try a queue again, in Unix nanoseconds. The index is the hash of the lock's name.
	forbidden, moving [64]atomic.Int64
	unbooked          [64]atomic.Int64 // the same for bookings
	unpassed          [64]atomic.Int64 // the same for pass.lua

	missing scriptSet // the scripts that the server lacks
}

// Recent reports whether the server has recently denied access to the named lock's wait queue.
func (r *Refusals) Recent(name string) bool { return r.lasts(&r.forbidden, name) || r.Moving(name) }

// Moving reports whether a Redis Cluster has recently denied access to the named lock's wait queue
// because it was moving the slot. The queue may then still contain clients.
func (r *Refusals) Moving(name string) bool { return r.lasts(&r.moving, name) }

func (r *Refusals) lasts(until *[64]atomic.Int64, name string) bool {
	return r.any.Load() && time.Now().UnixNano() < until[hash(name)%uint32(len(until))].Load()
}

// Note marks the named lock's wait queue as inaccessible for a few seconds. The argument err is the
// error with which the server denied access to the queue. Call it only if the same request then
// succeeded without the queue. It does nothing unless [Forbidden] reports that err is permanent, or
// err shows that a slot is moving.
func (r *Refusals) Note(name string, err error) {
	until, ttl := &r.forbidden, refusalTTL
	switch {
	case slotMoves(err):
		until, ttl = &r.moving, movingTTL
	case !Forbidden(err):
		return
	}
	r.note(until, name, ttl)
}

func (r *Refusals) note(until *[64]atomic.Int64, name string, ttl time.Duration) {
	until[hash(name)%uint32(len(until))].Store(time.Now().Add(ttl).UnixNano())
	r.any.Store(true)
}
