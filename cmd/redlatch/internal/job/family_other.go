//go:build unix && !linux

package job

import "os/exec"

// startMarked starts cmd without a mark, because this system has no way to search for one.
func startMarked(cmd *exec.Cmd) error { return cmd.Start() }

// sessionIDs returns nil, because this system has no way to search for processes.
func sessionIDs() map[int]bool { return nil }

// groups returns the process groups of f that still have a process.
func (f *family) groups() []group { return f.programGroup() }
