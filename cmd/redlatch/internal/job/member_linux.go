package job

import (
	"maps"
	"os"
	"slices"
)

// membersAmong returns those of the listed processes that belong to f, and updates what f remembers.
func (f *family) membersAmong(listed []int, why purpose) []process {
	sessions := bySession(listed)
	hasEnded := func(session int, _ bool) bool { return sessions[session] == nil } // the system can reuse the ID
	maps.DeleteFunc(f.foreign, hasEnded)
	maps.DeleteFunc(f.claimed, hasEnded)
	var candidates []process
	for session, pids := range sessions {
		if !f.foreign[session] {
			candidates = append(candidates, readProcesses(pids)...)
		}
	}
	refreshOrphans(candidates)
	found := f.gather(slices.DeleteFunc(candidates, f.excludes), why)

	f.seen = make(map[identity]bool)
	for _, p := range found.members {
		f.seen[p.identity] = true
	}
	switch {
	case why == claim:
		maps.Copy(f.claimed, found.sessions)
		f.sparing = true
	case f.sparing:
		for session := range sessions {
			f.foreign[session] = session != f.session && !found.sessions[session]
		}
	}
	return found.members
}

// refreshOrphans reads those processes again whose parent has vanished during the search. Such a process would look neither
// related nor adopted, and the next search would spare it as a daemon.
func refreshOrphans(processes []process) {
	for i, p := range processes {
		if exists(p.parent) {
			continue
		}
		if current, found := readProcess(p.pid); found {
			processes[i] = current
		}
	}
}

// excludes reports whether p is no member, whatever its ancestry.
func (f *family) excludes(p process) bool {
	noGroup := p.group <= 1                                     // kill(2) gives -1 and 0 other meanings
	return noGroup || p.group == f.parentGroup || isWatchdog(p) // the watchdog of a nested job must outlive that job
}

// A gathering contains the members that a search has found so far, and their IDs.
type gathering struct {
	members                []process
	pids, groups, sessions map[int]bool
}

// gather returns the members among the candidates.
func (f *family) gather(candidates []process, why purpose) gathering {
	g := gathering{pids: make(map[int]bool), groups: map[int]bool{f.group: true, f.program: true}, sessions: make(map[int]bool)}
	add := func(belongs func(process) bool) {
		candidates = slices.DeleteFunc(candidates, func(p process) bool {
			if !belongs(p) {
				return false
			}
			g.members = append(g.members, p)
			g.pids[p.pid], g.groups[p.group], g.sessions[p.session] = true, true, true
			return true
		})
	}
	related := func(p process) bool {
		return g.pids[p.parent] || g.groups[p.group] || p.session != f.session && g.sessions[p.session]
	}
	add(func(p process) bool { return related(p) || f.recognizes(p, why) })
	for before := 0; before < len(g.members); {
		before = len(g.members)
		add(related)
	}
	return g
}

// recognizes reports whether p is a member even without a relative in f. A process has another mark, or none, below a nested
// job or a program that resets the limits, such as su. It then counts if the last search has found it, or if this process
// has adopted it.
func (f *family) recognizes(p process, why purpose) bool {
	adopted := p.parent == os.Getpid() && !f.older[p.group]
	switch {
	case p.session == f.session:
		return adopted || f.seen[p.identity] || readMark(p.pid) == f.mark
	case f.program != 0 && p.session == f.program: // the program has started this session itself, so it is no daemon's
		return true
	case f.claimed[p.session]:
		return true
	case why != claim, p.protected(): // the daemon of another user would keep the lock for ever
		return false
	case f.sparing: // a spared daemon passes the mark on to its new sessions
		return adopted
	}
	return adopted || readMark(p.pid) == f.mark
}
