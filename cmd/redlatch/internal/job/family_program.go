//go:build unix

package job

import (
	"errors"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// This file contains what a [family] knows without a search, on all systems: the program's groups.

// isProgramGroup reports whether the ID of an existing group is that of one of the program's groups.
func (f *family) isProgramGroup(id int) bool { return id == f.group || id == f.program }

// signalProgram sends a signal to the program's groups.
func (f *family) signalProgram(s syscall.Signal) { signalGroups(s, f.group, f.program) }

// signalGroups sends a signal to the group in which the program has started, and to the one that it can create. In this
// order, a program that moves meanwhile cannot miss the signal. An ID of 0 means no group.
func signalGroups(s syscall.Signal, founded, program int) {
	for _, id := range []int{founded, program} {
		if id != 0 {
			groupID{id: id}.signal(s)
		}
	}
}

// possibleGroups returns the program's groups, including those that it has not created yet.
func (f *family) possibleGroups() (groups []groupID) {
	if f.group != 0 {
		groups = append(groups, groupID{f.group, f.session})
	}
	if f.program != 0 {
		groups = append(groups, groupID{f.program, f.session}, groupID{f.program, f.program})
	}
	return groups
}

// programGroups returns those of the program's groups that have a process.
func (f *family) programGroups() (groups []group) {
	if f.group != 0 && exists(-f.group) {
		groups = append(groups, group{groupID: groupID{f.group, f.session}})
	}
	if f.program != 0 && exists(-f.program) {
		session, _ := unix.Getsid(f.program) // after the program's end, signalKnown needs no session
		groups = append(groups, group{groupID: groupID{f.program, session}})
	}
	return groups
}

// forgetEnded forgets the IDs of the program's groups that the system can reuse. Of the program's session, it knows only
// the listed processes.
func (f *family) forgetEnded(listed []int) {
	if f.group != 0 && !exists(-f.group) {
		f.group = 0
	}
	if f.program == 0 || exists(f.program) || exists(-f.program) {
		return
	}
	inSession := func(pid int) bool {
		session, _ := unix.Getsid(pid)
		return session == f.program
	}
	if !slices.ContainsFunc(listed, inSession) {
		f.program = 0
	}
}

// exists reports whether a target of kill(2) has a process. A negative target is a process group.
func exists(target int) bool { return !errors.Is(syscall.Kill(target, 0), syscall.ESRCH) }
