//go:build unix

package job

import (
	"errors"
	"math/rand/v2"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// A family describes the processes of a job, so that both the job's parent and the watchdog can find them. On Linux, they
// are the program and all its descendants that have not left the session. On other systems, they are the program's
// process group. The zero value has no processes. A family is not safe for concurrent use.
type family struct {
	group       int // the program's process group, or 0 before the program's start and after the group's end
	session     int
	parentGroup int // the process group of the job's parent, which never belongs to the job
	mark        int // inherited by each process: see startMarked

	seen map[identity]bool // the processes that the last search has found
}

// An identity names one process, although the system reuses process IDs.
type identity struct {
	pid   int
	start string // the time of the start, in the system's notation
}

// A group is a process group of a family.
type group struct {
	id     int
	nested bool // the group belongs to a job that a process of this family has started
}

// Marks are at least leastMark, and less than twice as much. They fit into a resource limit of a 32-bit system.
const leastMark = 1 << 30

// ownMark returns the mark of this process's job.
var ownMark = sync.OnceValue(func() int { return leastMark + rand.N(leastMark) })

// ownFamily returns the family of this process's job.
func ownFamily(programGroup int) family {
	session, _ := unix.Getsid(0) // cannot fail for the calling process
	return family{group: programGroup, session: session, parentGroup: ownGroup(), mark: ownMark()}
}

// programGroup returns the program's process group. If that group is empty, f forgets it, because the system can reuse
// the ID.
func (f *family) programGroup() []group {
	if f.group == 0 || errors.Is(syscall.Kill(-f.group, 0), syscall.ESRCH) {
		f.group = 0
		return nil
	}
	return []group{{id: f.group}}
}

// kill sends SIGKILL to all processes, and does not wait for their end. It searches again until it finds no new group,
// because a process can create one between the search and the signal.
func (f *family) kill() {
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

// signal sends a signal to all processes of g. A nested group receives only SIGKILL. Its own parent forwards the other
// signals, so they would arrive twice.
func (g group) signal(s syscall.Signal) {
	if !g.nested || s == syscall.SIGKILL {
		syscall.Kill(-g.id, s)
	}
}
