//go:build unix

package main

import "time"

// onceHelp is the part of the manual of redlatch run about --once.
const onceHelp = `With --once, several hosts start the same job at the same time, as from their
crontabs. One host runs the command, and the others stand by until it has
succeeded. If the command fails or is stopped, or if its host dies or loses the
lock, a standby runs the command. A host whose command has failed exits with
that status, and does not try again.

The status 0 means that the command has succeeded in this run. If the job has
succeeded in another run, the status is 1, or that of -E. So a step after &&
runs only on the host that has done the work. For a supervisor that takes 1 for
a failure, such as Kubernetes or systemd, pass -E 0. The status 0 then means
that the job has succeeded, here or elsewhere.

After a success, other runs skip the job if they have begun before its end, or
within the time of --once after that run began. A later run is a new tick. Half
the period of the job is a good value. If an outage keeps the servers from
recording the success, redlatch keeps trying for as long as its lock is valid.
A finished job runs again if its host dies just after the work, if the servers
lose the retained lock, or if a standby is frozen or cut off until it expires.

A standby asks the servers about every 2 seconds, even through an outage, until
-w ends. The status is then 75, whatever -E says, or 69 in an outage. The same
applies if -n finds the job running. Pass one period to -w, or the runs pile up
while the job hangs. If a standby takes over, it holds the lock for one --expiry
before it starts the command, because the other host may still be working.
Without a terminal or -v, redlatch prints nothing about standing by, skipping
the job, or taking over.

A standby that has seen two hosts die in the job exits with 75, and so do other
runs for the rest of its time of --once. A run also exits with 75 at once if the
lock is held for longer than its own --expiry, because another program may have
left that lock after finishing the job. So give all hosts the same --expiry.

A command that exits with 0 after INT, TERM, HUP or QUIT has not finished, so
the status is 75, and a standby takes over. That includes Ctrl-C, and a signal
that reaches redlatch up to 0.1 seconds after the exit, since a shutdown signals
all processes together. It also includes a signal while redlatch waits for the
command's background processes. Redlatch cannot see a signal that kill(1) sends
only to the command.

To let a job finish through a shutdown, keep the signal from redlatch. In
Kubernetes, use a preStop hook that sleeps for as long as the job can take, and
a longer terminationGracePeriodSeconds. In a systemd unit, use
KillSignal=SIGCONT and a long TimeoutStopSec.

--once cannot be combined with --min-hold, --permits or --shared.`

// checkOnce returns a *usageError if --once is too short, or conflicts with another flag.
func (f *runFlags) checkOnce() error {
	switch {
	case !f.flags.Changed("once"):
	case time.Duration(f.once) < time.Second:
		return usageErrorf("--once %v is too short: use half the period of the job, and at least 1", &f.once)
	case f.minHold > 0:
		return usageErrorf("--once cannot be combined with --min-hold %v: leave out --min-hold, since --once retains the lock too", &f.minHold)
	case f.permits > 1:
		return usageErrorf("--once cannot be combined with --permits %d: leave out one of them", f.permits)
	case f.shared:
		return usageErrorf("--once cannot be combined with --shared: leave out one of them")
	}
	return nil
}
