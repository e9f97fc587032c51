//go:build unix

package job

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// A family describes the processes of a job, so that both the job's parent and the watchdog can find them. On Linux, they
// are the program and its descendants, except for daemons. On other systems, they are the program's groups. The zero
// value has no processes. A family is not safe for concurrent use.
//
// Both a daemon and a step below su -c have a session of their own, but the step has a parent in the job that waits for it.
// A signal can end that parent, so the search for a signal claims the sessions of all orphans too. After such a search, or
// after the program has finished, the other searches spare each new orphan as a daemon. A trap can thus restart a service.
type family struct {
	// These IDs name the program's groups. Both are 0 before the program's start, and after forgetEnded has found them unused.
	group   int // the process group in which the program has started
	program int // the program, and the group or session that it can create for itself

	session     int
	parentGroup int // the process group of the job's parent, which never belongs to the job
	mark        int // inherited by each process: see startMarked

	sparing bool // the searches spare daemons

	older   map[int]bool      // the IDs of the session's processes and groups before the program's start; nil in the watchdog
	foreign map[int]bool      // the sessions that are older than the job, or belong to daemons; nil in the watchdog
	claimed map[int]bool      // the other sessions that a claim has found
	seen    map[identity]bool // the processes that the last search has found
}

// A groupID names a process group. The session shows whether the system has reused the ID.
type groupID struct{ id, session int }

// A group is a process group of a family.
type group struct {
	groupID
	processes []process // those that have not exited

	// supervised means that the group's parent is another process of the family. A parent that gives its child a group
	// usually forwards signals itself, as tini or a nested job does.
	supervised bool

	timeout bool // timeout(1) has created the group, without the knowledge of its parent
	stopped bool // all processes are stopped
	deaf    bool // all processes ignore SIGINT, as the background jobs of a script do
}

// ownMark returns the mark of this process's job. It is high enough to limit nothing, and fits into 32 bits.
var ownMark = sync.OnceValue(func() int { return 1<<30 + rand.N(1<<30) })

// ownFamily returns the family of this process's job, before the program's start.
func ownFamily() family {
	return family{claimed: make(map[int]bool), session: ownSession(), parentGroup: ownGroup(), mark: ownMark()}
}

func ownSession() int {
	session, _ := unix.Getsid(0) // cannot fail for the calling process
	return session
}

// A purpose tells a search how to treat the orphans in other sessions.
type purpose int

const (
	observe purpose = iota + 1 // they do not count, unless an earlier search has claimed their session
	claim                      // they count, unless an earlier search has spared their session
)

// groups returns the process groups of f that a signal must reach.
func (f *family) groups() []group { return f.groupsAmong(processIDs(), claim) }

// signalKnown sends a signal to groups that an earlier search has found. It skips an ID that the system has since reused in
// another session.
func signalKnown(known []groupID, s syscall.Signal) {
	for _, g := range known {
		if session, err := unix.Getsid(g.id); err != nil || session == g.session { // a group can outlive its leader
			g.signal(s)
		}
	}
}

// kill sends SIGKILL to all processes, and does not wait for their end. It begins with the known groups, because a search
// can take seconds if processor time is scarce. It then searches until it finds no new group, because a process can create
// one between the search and the signal.
func (f *family) kill(known []groupID) {
	signalKnown(known, syscall.SIGKILL)
	killed := make(map[int]bool)
	for again := true; again; {
		again = false
		for _, g := range f.groups() {
			g.signal(syscall.SIGKILL)
			again = again || !killed[g.id]
			killed[g.id] = true
		}
	}
}

func (g groupID) signal(s syscall.Signal) { syscall.Kill(-g.id, s) }

// invisible reports whether the system does not show the processes of g.
func (g group) invisible() bool { return len(g.processes) == 0 }

func (g group) String() string { return fmt.Sprint("process group ", g.id) }
