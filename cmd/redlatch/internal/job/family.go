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

	older map[int]bool      // the result of sessionIDs before the program's start; nil in the watchdog
	seen  map[identity]bool // the processes that the last search has found
}

// An identity names one process, although the system reuses process IDs.
type identity struct {
	pid   int
	start string // the time of the start, in the system's notation
}

// A group is a process group of a family.
type group struct {
	id int

	// supervised means that the group's parent is another process of the family. A parent that gives its child a group
	// usually forwards signals itself, as tini or a nested job does.
	supervised bool

	timeout bool // timeout(1) has created the group, without the knowledge of its parent
	stopped bool // all processes are stopped
	deaf    bool // all processes ignore SIGINT, as the background jobs of a script do
}

// ownMark returns the mark of this process's job. It is high enough to limit nothing, and fits into 32 bits.
var ownMark = sync.OnceValue(func() int { return 1<<30 + rand.N(1<<30) })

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

func (g group) signal(s syscall.Signal) { syscall.Kill(-g.id, s) }
