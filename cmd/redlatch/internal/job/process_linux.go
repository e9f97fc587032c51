package job

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// processIDs returns the IDs of all visible processes, in ascending order. It returns none if /proc is missing, or shows
// the IDs of another namespace.
func processIDs() (ids []int) {
	self, _ := os.Readlink("/proc/self")
	if self != strconv.Itoa(os.Getpid()) {
		return nil
	}
	directory, err := os.Open("/proc")
	if err != nil {
		return nil
	}
	defer directory.Close()
	names, _ := directory.Readdirnames(0)
	for _, name := range names {
		if pid, err := strconv.Atoi(name); err == nil {
			ids = append(ids, pid)
		}
	}
	return ids
}

// bySession sorts the listed processes by their sessions. The system call is much cheaper than reading a file.
func bySession(listed []int) map[int][]int {
	sessions := make(map[int][]int)
	for _, pid := range listed {
		if session, err := unix.Getsid(pid); err == nil {
			sessions[session] = append(sessions[session], pid)
		}
	}
	return sessions
}

// processesOf returns the visible processes of a group.
func processesOf(group int) []process {
	return readProcesses(slices.DeleteFunc(processIDs(), func(pid int) bool {
		its, err := unix.Getpgid(pid)
		return err != nil || its != group
	}))
}

// readProcesses returns those of the listed processes that still exist.
func readProcesses(listed []int) (all []process) {
	for _, pid := range listed {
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
	sessionField = 3
	threadsField = 17
	startField   = 19
	blockedField = 29
	ignoredField = 30
	caughtField  = 31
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
	if len(fields) <= caughtField {
		return process{}, false
	}
	p.identity = identity{pid, fields[startField]}
	p.name = string(stat[begin+1 : end])
	p.parent, _ = strconv.Atoi(fields[parentField])
	p.group, _ = strconv.Atoi(fields[groupField])
	p.session, _ = strconv.Atoi(fields[sessionField])
	p.stopped = fields[stateField] == "T"
	p.traced = fields[stateField] == "t"
	blocked, _ := strconv.ParseUint(fields[blockedField], 10, 64)
	ignored, _ := strconv.ParseUint(fields[ignoredField], 10, 64)
	caught, _ := strconv.ParseUint(fields[caughtField], 10, 64)
	p.deaf = ignored&(1<<(unix.SIGINT-1)) != 0
	p.hidesStops = (blocked|ignored|caught)&(1<<(unix.SIGTTIN-1)|1<<(unix.SIGTTOU-1)) != 0
	const jobControl = 1<<(unix.SIGTSTP-1) | 1<<(unix.SIGTTOU-1)
	p.jobControl = ignored&jobControl == jobControl
	exited := fields[stateField] == "Z" && fields[threadsField] == "1"
	p.gone = exited && p.parent != os.Getpid()
	return p, true
}

// hasPrivateSignals reports whether a process expects a group of its own, with signals that do not concern its caller. An
// interactive shell receives Ctrl-C and Ctrl-Z at its prompt, and timeout -s INT interrupts its whole group.
func hasPrivateSignals(pid int) bool {
	p, _ := readProcess(pid)
	if p.name != "timeout" {
		return p.jobControl
	}
	arguments, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return sigintOption.Match(arguments)
}

// isWatchdog reports whether p is the watchdog of any job. For its first moments, such a process is named after /proc/self/exe.
func isWatchdog(p process) bool {
	if p.pid != p.session || p.name != WatchdogName && p.name != "exe" {
		return false
	}
	arguments, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.pid))
	return string(arguments) == WatchdogName+"\x00"+WatchdogName+"\x00"
}

// sigintOption matches the option of timeout(1) that selects SIGINT. A zero byte ends each argument.
var sigintOption = regexp.MustCompile(`(?i)\x00(-s|--signal)[\x00=]?(SIGINT|INT|2)\x00`)

// readMark returns the mark of a process, or 0. Unlike prlimit(2), the file also shows the limits of other users.
func readMark(pid int) (mark int) {
	limits, _ := os.ReadFile(fmt.Sprintf("/proc/%d/limits", pid))
	_, soft, _ := strings.Cut(string(limits), "Max file locks")
	fmt.Sscan(soft, &mark) // fails for "unlimited"
	return mark
}
