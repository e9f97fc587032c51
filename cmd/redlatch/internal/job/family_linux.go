package job

import (
	"maps"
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

// recordOlder notes the processes that exist before the program starts.
func (f *family) recordOlder() {
	f.older, f.foreign = make(map[int]bool), make(map[int]bool)
	for session, pids := range bySession(processIDs()) {
		if session != f.session {
			f.foreign[session] = true
			continue
		}
		for _, p := range readProcesses(pids) {
			f.older[p.pid], f.older[p.group] = true, true
		}
	}
}

// groupsAmong returns the process groups of f that still have one of the listed processes, ordered by their IDs. Without
// a usable /proc, it finds only the program's groups.
func (f *family) groupsAmong(listed []int, why purpose) (groups []group) {
	f.forgetEnded(listed)
	program := f.programGroups()
	if f.mark == 0 {
		return program
	}
	groupOf := make(map[int]int)
	living := make(map[int][]process)
	visible := make(map[int]bool)
	for _, p := range f.membersAmong(listed, why) {
		groupOf[p.pid] = p.group
		visible[p.group] = true
		if !p.gone {
			living[p.group] = append(living[p.group], p)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(living)) {
		groups = append(groups, describe(id, living[id], groupOf))
	}
	for _, g := range program {
		if !visible[g.id] { // the mount option hidepid can hide processes
			groups = append(groups, g)
		}
	}
	return groups
}

// describe returns the group that consists of the given processes. The map groupOf contains all processes of the family.
func describe(id int, processes []process, groupOf map[int]int) group {
	g := group{groupID: groupID{id, processes[0].session}, processes: processes, stopped: true, deaf: true}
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
