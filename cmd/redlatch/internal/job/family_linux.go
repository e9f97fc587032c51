package job

import (
	"maps"
	"os"
	"os/exec"
	"slices"

	"golang.org/x/sys/unix"
)

// startMarked starts cmd with the mark of this process's job as its soft limit on file locks. Linux does not enforce
// that limit, and all descendants inherit it. If the limit cannot be set, cmd starts without a mark.
//
// No other property identifies the processes of a job:
//
//   - A process loses its ancestry when the job's parent is killed. Besides, that parent can have other children, from
//     a shell that has run exec.
//   - A new session would cut the program off from its terminal.
//   - Programs clear their environment, and close inherited files.
func startMarked(cmd *exec.Cmd) error {
	var own unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_LOCKS, &own) == nil {
		unix.Setrlimit(unix.RLIMIT_LOCKS, &unix.Rlimit{Cur: uint64(ownMark()), Max: own.Max})
		defer unix.Setrlimit(unix.RLIMIT_LOCKS, &own) // this process can itself belong to a job
	}
	return cmd.Start()
}

// sessionIDs returns the IDs of all processes and groups in the session of this process.
func sessionIDs() map[int]bool {
	ids := make(map[int]bool)
	for _, p := range processesIn(ownSession(), processIDs()) {
		ids[p.pid], ids[p.group] = true, true
	}
	return ids
}

// groupsAmong returns the process groups of f that still have one of the listed processes, ordered by their IDs. Without
// a usable /proc, it finds only the program's group.
func (f *family) groupsAmong(listed []int) (groups []group) {
	program := f.programGroup()
	if f.mark == 0 {
		return program
	}
	groupOf := make(map[int]int)
	living := make(map[int][]process)
	programVisible := false
	for _, p := range f.members(processesIn(f.session, listed)) {
		groupOf[p.pid] = p.group
		programVisible = programVisible || p.group == f.group
		if !p.gone {
			living[p.group] = append(living[p.group], p)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(living)) {
		groups = append(groups, describe(id, living[id], groupOf))
	}
	if !programVisible { // the mount option hidepid can hide processes
		groups = append(groups, program...)
	}
	return groups
}

// describe returns the group that consists of the given processes. The map groupOf contains all processes of the family.
func describe(id int, processes []process, groupOf map[int]int) group {
	g := group{id: id, processes: processes, stopped: true, deaf: true}
	for _, p := range processes {
		if parentGroup, inFamily := groupOf[p.parent]; inFamily && parentGroup != id {
			g.supervised = true
		}
		if p.pid == id && p.name == "timeout" {
			g.timeout = true
		}
		g.stopped = g.stopped && p.stopped
		g.deaf = g.deaf && p.deaf
	}
	return g
}

// members returns those processes of the session that belong to f. A process has another mark, or none, below a nested
// job or a program that resets the limits, such as runuser. Its parent or its group then shows that it is a member,
// and f remembers it for the time after their end. An orphan that this process has adopted also counts, unless its group
// is older than the job.
func (f *family) members(processes []process) (members []process) {
	others := slices.DeleteFunc(processes, func(p process) bool {
		return p.group == f.parentGroup || p.group <= 1 // kill(2) gives -1 and 0 other meanings
	})
	self := os.Getpid()
	pids, groups := make(map[int]bool), map[int]bool{f.group: true}
	marks := make(map[int]int)
	marked := func(p process) bool { // reads a file, so it comes last
		if _, found := marks[p.pid]; !found {
			marks[p.pid] = readMark(p.pid)
		}
		return marks[p.pid] == f.mark
	}
	belongs := func(p process) bool {
		adopted := p.parent == self && !f.older[p.group]
		related := pids[p.parent] || groups[p.group]
		return adopted || related || f.seen[p.identity] || marked(p)
	}
	for before := -1; before < len(members); {
		before = len(members)
		for _, p := range others {
			if !pids[p.pid] && belongs(p) {
				members = append(members, p)
				pids[p.pid], groups[p.group] = true, true
			}
		}
	}
	f.seen = make(map[identity]bool)
	for _, p := range members {
		f.seen[p.identity] = true
	}
	return members
}
