//go:build unix

package job

import (
	"io/fs"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"golang.org/x/term"
)

// peers tells what the other processes in the group of this process do. They are a calling script, make, xargs, or the
// rest of a pipeline.
type peers int

const (
	noPeers      peers = iota + 1 // a shell has started this process as a job of its own
	waitingPeers                  // they only wait for this process, so they do not need the terminal
	activePeers                   // they might use the terminal, as a pager does
)

// findPeers examines the group of this process.
func findPeers() peers {
	group := processesOf(ownGroup())
	writesToPipe := isPipe(os.Stdout) || isPipe(os.Stderr)
	inPipeline := writesToPipe || isPipe(os.Stdin)
	switch {
	case isOwnJob(group) && !writesToPipe:
		return noPeers
	case ownGroup() == 0: // the group is outside this PID namespace, so the terminal could not return to it
		return activePeers
	case startedInBackground():
		return activePeers
	case len(group) == 0 && inPipeline: // the system does not show the other programs
		return activePeers
	case hasActivePeer(group):
		return activePeers
	}
	return waitingPeers
}

// isOwnJob reports whether a shell or an outer job has created group for this process. An outer job with a witness does
// not count, because it has peers that wait.
func isOwnJob(group []process) bool {
	isFounder := func(p process) bool { return p.name == FounderName }
	return ownGroup() == os.Getpid() || len(group) == 2 && slices.ContainsFunc(group, isFounder)
}

func isPipe(file *os.File) bool {
	info, err := file.Stat()
	return err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0 // ksh uses sockets for pipelines
}

// startedInBackground reports whether a script has started this process with &, which disables SIGINT and redirects the
// input.
func startedInBackground() bool {
	return signal.Ignored(syscall.SIGINT) && !term.IsTerminal(syscall.Stdin)
}

// hasActivePeer reports whether group, which is that of this process, has a process that does not just wait.
func hasActivePeer(group []process) bool {
	isActive := func(p process) bool {
		return !p.gone && p.name != "tee" && p.name != WitnessName && p.name != FounderName
	}
	return slices.ContainsFunc(withoutAncestors(slices.Clone(group)), isActive)
}

// withoutAncestors removes this process and its ancestors from group.
func withoutAncestors(group []process) []process {
	for pid := os.Getpid(); ; {
		i := slices.IndexFunc(group, func(p process) bool { return p.pid == pid })
		if i < 0 {
			return group
		}
		pid = group[i].parent
		group = slices.Delete(group, i, i+1)
	}
}
