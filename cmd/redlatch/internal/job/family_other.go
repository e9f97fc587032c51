//go:build unix && !linux

package job

import "os/exec"

// startMarked starts cmd without a mark, because this system has no way to search for one.
func startMarked(cmd *exec.Cmd) error { return cmd.Start() }

// recordOlder does nothing, because this system has no way to search for processes.
func (f *family) recordOlder() {}

// processIDs returns nil, for the same reason.
func processIDs() []int { return nil }

// processesOf returns nil, for the same reason.
func processesOf(int) []process { return nil }

// hasPrivateSignals returns false, for the same reason.
func hasPrivateSignals(int) bool { return false }

// groupsAmong returns those of the program's groups that have a process.
func (f *family) groupsAmong(listed []int, _ purpose) []group {
	f.forgetEnded(listed)
	return f.programGroups()
}
