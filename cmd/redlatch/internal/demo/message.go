package demo

// A message is a line of JSON that a replica sends to its parent process through stdout. An order is a line of JSON
// that the parent process sends to a replica through stdin. For each turn of a replica, the two processes exchange
// these lines:
//
//	replica    {"say":"wait"}                  the replica waits for the lock
//	           {"say":"enter","left_ms":7917}  the replica has acquired the lock, which expires after 7917 ms
//	parent     {"do":"go"}                     the turn may begin
//	replica    {"say":"leave"}                 the turn has ended
//	parent     {"do":"go"}                     the replica may release the lock
//
// When the replica receives an order to stop, or when stdin ends, it releases the lock and exits. Until the replica has
// exited, the parent process continues to confirm "enter", "leave" and "lost" messages.
type message struct {
	Say    word   `json:"say"`
	LeftMS int64  `json:"left_ms,omitempty"`
	Error  string `json:"error,omitempty"`
}

type order struct {
	Do word `json:"do"`
}

type word string

const (
	sayWait   word = "wait"
	sayEnter  word = "enter"
	sayLeave  word = "leave"
	sayLost   word = "lost"   // sent instead of "leave" if the lock has expired during the turn
	sayUnsure word = "unsure" // the servers have not confirmed the release; "error" holds the reason
	sayDone   word = "done"   // the replica exits; if its last attempt to lock failed, "error" holds the reason

	doGo   word = "go"
	doStop word = "stop"
)
