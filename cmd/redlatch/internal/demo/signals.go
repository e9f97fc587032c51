package demo

import (
	"os"
	"os/signal"
	"syscall"
)

// LeaveSignalsToParent makes a replica ignore signals such as SIGINT. The terminal also sends these signals to the
// parent process, which then orders the replicas to end. The replica also ignores SIGPIPE, so that it can still release
// the lock after the parent process has died.
func LeaveSignalsToParent() {
	signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
}
