//go:build unix

package job

import (
	"slices"
	"syscall"
)

// A Survey describes the processes that have outlived the program. While the program runs, all fields are zero.
type Survey struct {
	Gone    bool // all processes have ended
	Stuck   bool // all processes are stopped, or ignore the SIGINT that should have ended them
	Drained bool // the processes that ran at the last SIGTERM have ended, or are stopped

	// Daemon names a process if all processes belong to other users, and none is in the program's groups. Otherwise, Keeper
	// names one, unless all have ended.
	Daemon, Keeper string
}

// Poll searches for the processes of the job. It also sends the signals that a group has missed: see [signals].
func (j *Job) Poll() Survey {
	programEnded := j.Reap()
	groups := j.search(processIDs(), observe)
	j.passOnTermination(groups)
	if !programEnded {
		return Survey{}
	}
	j.passOnInterrupt(groups)
	if len(groups) == 0 {
		return Survey{Gone: true}
	}
	survey := Survey{
		Stuck:   !slices.ContainsFunc(groups, j.mightEnd),
		Drained: !slices.ContainsFunc(groups, j.drains),
	}
	program := slices.IndexFunc(groups, func(g group) bool { return j.family.isProgramGroup(g.id) })
	switch killable := nameOfKillable(groups); {
	case killable != "":
		survey.Keeper = killable
	case program >= 0:
		survey.Keeper = groups[program].processes[0].String() // an invisible group counts as killable
	default:
		survey.Daemon = groups[0].processes[0].String()
	}
	return survey
}

// Leftover names a process of the job that this process is permitted to kill, or returns "". On Linux, an orphan that has
// ended since the last call of Reap or Poll counts too.
func (j *Job) Leftover() string { return nameOfKillable(j.search(processIDs(), observe)) }

// knownGroups returns the process groups that the last search has found, and the possible groups of the program.
func (j *Job) knownGroups() []groupID { return *j.known.Load() }

// search returns the groups of the job among the given processes. It records them as the known groups, and notes which of
// them is in the foreground.
func (j *Job) search(listed []int, why purpose) []group {
	groups := j.family.groupsAmong(listed, why)
	front := j.control.terminal.group()
	known := j.family.possibleGroups() // the program can move before the next search
	for _, g := range groups {
		if !j.family.isProgramGroup(g.id) {
			known = append(known, g.groupID)
		}
		if g.id == front {
			j.front = front
		}
	}
	j.known.Store(&known)
	return groups
}

// Reap reports whether the program has ended. If so, it collects the exit statuses of orphaned processes.
func (j *Job) Reap() (programEnded bool) {
	if !j.HasEnded() {
		return false
	}
	for pid := 1; pid > 0; {
		pid, _ = syscall.Wait4(-1, nil, syscall.WNOHANG, nil)
	}
	return true
}

// mightEnd reports whether it is worth waiting for g. The program must have ended.
func (j *Job) mightEnd(g group) bool {
	interrupted := j.status.Signal() == syscall.SIGINT || j.sent.interruptedLate
	missedTheEnd := interrupted && !j.sent.terminated && g.deaf
	return !g.stopped && !missedTheEnd
}

// drains reports whether g might contain a running process that already ran at the last SIGTERM.
func (j *Job) drains(g group) bool {
	isElder := func(p process) bool { return j.sent.elders[p.identity] && !p.stopped }
	return g.invisible() || slices.ContainsFunc(g.processes, isElder)
}

// nameOfKillable returns the name of a process that this process is permitted to kill, or "" if there is none.
func nameOfKillable(groups []group) string {
	for _, g := range groups {
		if g.invisible() {
			return g.String()
		}
		for _, p := range g.processes {
			if !p.protected() {
				return p.String()
			}
		}
	}
	return ""
}
