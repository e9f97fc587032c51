package job

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// A process is an entry of /proc.
type process struct {
	identity
	name          string
	parent, group int
	mark          int // the soft limit on file locks, or 0 if there is none
	stopped       bool
	deaf          bool // the process ignores SIGINT
	gone          bool // the process has exited, and its parent is not this process
}

// processesIn returns the visible processes of a session. It returns none if /proc is missing, or shows the process IDs
// of another namespace.
func processesIn(session int) (all []process) {
	self, _ := os.Readlink("/proc/self")
	if self != strconv.Itoa(os.Getpid()) {
		return nil
	}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if its, err := unix.Getsid(pid); err != nil || its != session { // much cheaper than reading a file
			continue
		}
		if p, found := readProcess(pid); found {
			all = append(all, p)
		}
	}
	return all
}

// These are the positions of the fields that follow the name in /proc/PID/stat: see proc(5).
const (
	stateField   = 0
	parentField  = 1
	groupField   = 2
	threadsField = 17
	startField   = 19
	ignoredField = 30
)

// readProcess returns the entry of a process, which lasts until the parent collects the exit status. A parent such as a
// daemon might never do so, so a process counts as gone when it has exited.
//
// The children of this process are the exception. If a process forks and exits during a search, the search misses the
// new process. It still finds an ancestor, because this process adopts all orphans of its job.
func readProcess(pid int) (p process, found bool) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	begin, end := bytes.IndexByte(stat, '('), bytes.LastIndexByte(stat, ')') // the name can contain any character
	fields := strings.Fields(string(stat[end+1:]))
	if len(fields) <= ignoredField {
		return process{}, false
	}
	p.identity = identity{pid, fields[startField]}
	p.name = string(stat[begin+1 : end])
	p.parent, _ = strconv.Atoi(fields[parentField])
	p.group, _ = strconv.Atoi(fields[groupField])
	p.mark = readMark(pid)
	p.stopped = fields[stateField] == "T"
	ignored, _ := strconv.ParseUint(fields[ignoredField], 10, 64)
	p.deaf = ignored&(1<<(unix.SIGINT-1)) != 0
	exited := fields[stateField] == "Z" && fields[threadsField] == "1"
	p.gone = exited && p.parent != os.Getpid()
	return p, true
}

// readMark returns the mark of a process, or 0. Unlike prlimit(2), the file also shows the limits of other users.
func readMark(pid int) (mark int) {
	limits, _ := os.ReadFile(fmt.Sprintf("/proc/%d/limits", pid))
	_, soft, _ := strings.Cut(string(limits), "Max file locks")
	fmt.Sscan(soft, &mark) // fails for "unlimited"
	return mark
}
