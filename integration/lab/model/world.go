package model

import "strings"

// A World describes the situation that a search explores: the clients and their configurations, the options of the
// lock, and the possible faults.
type World struct {
	Clients        int
	Configurations []Configuration // a client can change to the next or the previous configuration

	Tokens               int8    // the greatest fencing token that the search explores; 0: clients do not use WithFence
	Retains              bool    // clients use WithMinHold
	Guards               [3]int8 // the duration of each client's restart guard, in ticks
	Delays               [3]int8 // the duration of each client's start delay, in ticks
	SetNXOnExtend        bool    // clients use this option of the drop-in for redsync: see restore
	ExtendsLate          bool    // clients use the drop-in's Extend: see lapse.go
	OldKeys              bool    // nodes have replicas or snapshots that lack the latest writes
	ReleasesWhileWaiting bool    // a client can delete its keys while it waits, and use the same value again
	OldMasterServes      int8    // for how many ticks an old master serves after a failover; 0: only for a moment
	Faults               []rule

	Protections [3]protection // of each client without the restart guard and the start delay: see pause.go
	StandsIn    bool          // holders set stand-ins: see standin.go; needs one node

	Ticks bool // clients call Once at different ticks: see ticks.go

	// Thirds makes a tick a third of the expiry. Only then can the answer to a renewal prolong the lock although a later
	// renewal is under way.
	Thirds bool

	ValueRecurs    bool // client 2 has the value of client 1: see recurrence
	OneRedisClient bool // both use the same Redis client
	LeavesRelease  bool // a Lock that gives up returns while its release is under way

	TopsUp     int8 // the clients up to this number top up: see topup.go
	TopsUpOnce bool // each of them reads the nodes only once
	SkipsRead  bool // they send to all nodes without reading, which allows more events with fewer states
	Lengthens  bool // all clients lengthen, even without the rest of a top-up: see lengthen.go
	TakesOver  bool // client 2 uses WithValue: see takeover.go
	Detaches   bool // client 1 calls Detach first; needs TakesOver, and excludes Retains

	ShorterExpiry bool // the expiry of client 2 is one tick shorter

	ChecksLoss        bool // a lost lock must get no top-up
	ChecksMinority    bool // top-ups must not give a released lock a quorum; needs AcquiresInOrder
	ChecksRelease     bool // the key of a released lock must not return: see checkKeys
	ChecksRetention   bool // the key of a retained lock must not expire early: see checkKeys
	ChecksLengthening bool // a lengthening must serve only a valid lock of its sender: see checkLengthening
	AcquiresInOrder   bool // no acquire arrives after the release, as is certain if the node has answered each copy
	NoLateAcquires    bool // no copy of an acquire arrives after the client has acquired the lock

	// Setting one of these fields simulates a situation that redlatch assumes never happens.
	SameValue    bool // all clients use the same value
	IgnoresUntil bool // a client still uses the lock after the time that Until returns
	SkipsJoint   bool // the old and the new configuration can be in use at the same time
	MovesFast    bool // clients change their configuration too quickly while the clocks of nodes differ
	ClocksDiffer bool // if a node loses its counter, its clock is behind the latest fencing token
	Overlap      bool // two simultaneous holders are allowed, and only fencing tokens and BothSucceed are checked

	LosesConfirmation bool // during a failover, the reply to a release is lost, so the client retries the release
	ReleaseOnTheWire  bool // a release arrives after the Redis client has given it up
	ServesPastKey     bool // an old master still serves when a key expires there that the new master has extended

	// Setting one of these fields adds a deliberate bug to the protocol.
	HalfIsEnough    bool // half of the nodes are a quorum
	ReleasesAny     bool // a release deletes the key of any client
	RetainsOldValue bool // a key that WithMinHold keeps does not get a new value
	UnguardedRepair bool // the restart guard does not apply when a client sets its key again
	CountsOldKeys   bool // the restart guard does not apply when a client extends an old key: see extend
	NoWriteBack     bool // nodes that have issued a lower fencing token do not learn the token of the lock
	IgnoresClock    bool // a node derives fencing tokens only from its counter, and not from its clock
	RepeatsRelease  bool // a release that one master has confirmed is repeated on the other
	CountsReplica   bool // a client believes a replica that lacks its key

	RetriesRelease   bool // a client sends the release of a recurring value again after a failure
	OvertakesRelease bool // an acquire does not wait for the release of its value
	UnlocksEarly     bool // Unlock returns while the Redis client can still send the release of a recurring value

	ExtendsMissingKey     bool // a renewal sets the key if there is none
	RestoresLate          bool // a restored key counts although the validity has ended
	ExtendsAnyKey         bool // a renewal sets the time to live of a key that has another value
	ExtendsAfterUnlock    bool // the answer to a renewal counts although the client has unlocked meanwhile
	CountsFromAnswer      bool // the validity counts from the answer to a renewal
	CountsFromLastRenewal bool // the validity counts from the latest renewal, although an earlier one was answered
	CountsFromLastCopy    bool // the validity counts from the latest copy of an acquire, although an earlier one was answered
	DelaysFromRequest     bool // the start delay counts from the request for the lock, and not from the answer
	CountsAnyKey          bool // if a copy of an acquire finds a key, the client assumes that another copy has set it

	PauseEndsEarly int8 // by this many ticks
	LogEndsPause   bool // a restart from an append-only file makes a client forget the restart before it
	NoYoungDelay   bool // a watchful client does not delay its work
	NoHeartbeat    bool // a holder need not notice a loss

	ReplacementVotes   bool // a node that has replaced a retained key counts for the new tick, without an acquire
	ExtendsReplacedKey bool // the restart guard does not apply when a client extends a key that only a replacement has set
	ReplacesAnyKey     bool // a new tick also replaces the key of a holder

	StandInKeepsValue bool // a stand-in has the value of the lost lock
	ReleaseHidesLoss  bool // Unlock succeeds if it has released a stand-in

	UnconfirmedTopUp   bool // a top-up sets keys although no quorum has confirmed the lock
	TopUpSetsExpiry    bool // a top-up also sets the time to live of an existing key with the client's value
	UnguardedTopUp     bool // the restart guard does not apply to a top-up
	TopUpNeverForfeits bool // an extension counts although a top-up has ended after the validity
	TopUpBesideLane    bool // the release of a client does not wait for its top-up
	TopsUpOldValue     bool // the top-up of a retained lock uses the value from before the release

	LengtheningCreates    bool // a lengthening sets the key if there is none
	LengtheningShortens   bool // a lengthening also lowers the time to live
	LengtheningVotes      bool // the answer to a lengthening counts for a renewal
	LengtheningMovesUntil bool // the answer to a lengthening begins a new validity
	LengthensRecurring    bool // a client lengthens a value that can recur

	UnguardedJoin   bool // the restart guard does not apply when a reader joins other readers
	JoinsWithoutSet bool // a reader joins a marker although the set of readers is missing
	ReaderFreesLock bool // the release of a reader frees the lock although other readers hold it
	CountsMarker    bool // the renewal of a reader extends only the marker, and not the reader's entry

	CountsFromGrant   bool // the validity counts from the arrival of a grant
	IgnoresNumber     bool // the grant of an earlier request counts for the latest one
	TakesGrantBack    bool // a release deletes the key again, because the server has counted no receiver of the grant
	GrantsReservation bool // a grant sets the key with the time to live of a reservation
	BooksWithGuard    bool // a client with the restart guard books, although a release does not check the guard
	LeavesBooking     bool // a booking stays valid after its client has left the wait queue
}

// A Configuration lists groups of nodes. A client needs a majority of every group. For example, {"abc"} stands for
// New(a, b, c), and {"a", "abc"} stands for NewJoint({a}, {a, b, c}).
type Configuration []string

var (
	one       = []Configuration{{"a"}}
	two       = []Configuration{{"ab"}}
	three     = []Configuration{{"abc"}}
	moves     = []Configuration{{"a"}, {"a", "abc"}, {"abc"}}
	movesBack = []Configuration{{"abc"}, {"a", "abc"}, {"a"}}
)

// String returns the call that creates the configuration.
func (c Configuration) String() string {
	if len(c) == 1 {
		return "New(" + strings.Join(strings.Split(c[0], ""), ", ") + ")"
	}
	return "NewJoint(" + c[0] + "; " + strings.Join(strings.Split(c[1], ""), ", ") + ")"
}

// has reports whether a node is in the configuration. The last group contains all nodes of the configuration.
func (c Configuration) has(node int) bool { return strings.Contains(c[len(c)-1], "abc"[node:node+1]) }

// The following faults can happen at any time, and any number of times.
var (
	restart = rule{"{node} restarts with its data", "", func(s *step) bool {
		s.node.dataAge = 0
		return true
	}}
	restartEmpty = rule{"{node} restarts without its data", "", func(s *step) bool {
		s.node.loseData()
		s.node.dataAge = 0
		return true
	}}
	promote = rule{"{node} is replaced by a replica that lacks the latest writes, and has an old key of {client}", "", func(s *step) bool {
		return s.node.oldKeys[s.clientID-1] > 0 && s.replace()
	}}
	undoRelease = rule{"{node} is replaced by a replica that lacks its release by {client}", "", func(s *step) bool {
		return s.node.releasedWaiting[s.clientID-1] && s.replace()
	}}
	loseData = rule{"{node} loses its data without a restart", "", func(s *step) bool {
		s.node.loseData()
		return true
	}}
	setForward = rule{"the clock of {node} is set forward by half of the expiry", "", func(s *step) bool {
		s.node.tick()
		return true
	}}
	stopClocks = rule{"both clocks of {client} stop for half of the expiry", "", func(s *step) bool {
		s.client.until++
		return s.client.phase == holding && s.client.until <= expiry
	}}
)

// replace replaces the node with a replica that has only an old key of the client.
func (s *step) replace() bool {
	s.node.loseData()
	s.node.owner, s.node.ttl, s.node.dataAge = s.clientID, 1, 0
	return true
}

func (n *node) loseData() {
	n.deleteKey()
	n.token, n.readers, n.booking = 0, [3]int8{}, booking{}
}
