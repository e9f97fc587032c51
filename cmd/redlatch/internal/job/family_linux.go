package job

import (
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

// groups returns the process groups of f that still have a process. Without a usable /proc, it finds only the
// program's group.
func (f *family) groups() []group {
	program := f.programGroup()
	if f.mark == 0 {
		return program
	}
	members := f.members(processesIn(f.session))
	var groups []group
	for _, p := range members {
		if p.gone {
			continue
		}
		nested := p.mark != 0 && p.mark != f.mark && p.group != f.group
		if i := slices.IndexFunc(groups, func(g group) bool { return g.id == p.group }); i >= 0 {
			groups[i].nested = groups[i].nested && nested
		} else {
			groups = append(groups, group{p.group, nested})
		}
	}
	programVisible := slices.ContainsFunc(members, func(p process) bool { return p.group == f.group })
	if !programVisible { // the mount option hidepid can hide processes
		groups = append(groups, program...)
	}
	return groups
}

// members returns those processes of the session that belong to f. A process has another mark, or none, below a nested
// job or a program that resets the limits, such as runuser. Its parent or its group then shows that it is a member,
// and f remembers it for the time after their end.
func (f *family) members(processes []process) (members []process) {
	others := slices.DeleteFunc(processes, func(p process) bool {
		return p.group == f.parentGroup || p.group <= 1 // kill(2) gives -1 and 0 other meanings
	})
	pids, groups := make(map[int]bool), map[int]bool{f.group: true}
	belongs := func(p process) bool {
		return p.mark == f.mark || f.seen[p.identity] || pids[p.parent] || groups[p.group]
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
