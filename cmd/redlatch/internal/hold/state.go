//go:build unix

package hold

// A state tells what a [supervisor] waits for. [supervisor.enter] contains the actions at the beginning of each state.
type state int

const (
	running   state = iota + 1 // the command works
	settling                   // the command of Once has exited with 0, and a signal that has caused this can still arrive
	outliving                  // the command has exited by itself, and its remaining processes keep the lock, as with flock(1)
	draining                   // SIGTERM was forwarded, and a process that ran at that time still works
	lingering                  // a signal has cut the job short, and the remaining processes have Grace to end by themselves
	ending                     // redlatch has sent a SIGTERM of its own, and SIGKILL follows after Grace
	killing                    // redlatch sends SIGKILL until the processes have ended
	over                       // the lock can be released
)

// An event can move a [supervisor] to another state.
type event int

const (
	sigterm    event = iota + 1 // redlatch has received SIGTERM
	stopSignal                  // redlatch has forwarded another signal that asks the job to end
	exited                      // the command has ended
	completed                   // the command has exited by itself, without a signal; accompanies exited
	claimed                     // the command of Once has done so with the status 0; accompanies completed
	lost                        // the lock was lost, or is about to expire
	overdue                     // MaxHold has passed
	timeUp                      // the time of the state has passed, or the deadline for SIGKILL has come

	// A search finds the following events after the command has ended: see [job.Survey].
	gone        // all processes have ended
	daemonsOnly // the command has finished without a signal, and only daemons of other users remain
	stuck       // no process will end by itself
	drained     // all processes that ran at the SIGTERM have ended
)

// transitions contains the next state for each state and event. A missing event has no effect in that state. In all
// states, the supervisor forwards the other signals to the job, and the lock's deadlines to the watchdog.
var transitions = map[state]map[event]state{
	running: {
		sigterm:   draining,
		claimed:   settling,
		completed: outliving,
		exited:    lingering,
		lost:      ending,
		overdue:   ending,
	},
	settling: {
		sigterm:    draining,
		stopSignal: lingering,
		lost:       ending,
		timeUp:     outliving,
	},
	outliving: {
		sigterm:     draining,
		stopSignal:  lingering,
		lost:        ending,
		overdue:     ending,
		gone:        over,
		daemonsOnly: lingering,
		stuck:       ending,
	},
	draining: { // has no time limit of its own, because a second SIGTERM could abort the shutdown of a worker
		sigterm:     draining,
		lost:        ending,
		overdue:     ending,
		gone:        over,
		daemonsOnly: lingering,
		stuck:       ending,
		drained:     lingering,
	},
	lingering: { // outlasts MaxHold, because the remaining processes might still clean up
		sigterm: draining,
		lost:    ending,
		timeUp:  ending,
		gone:    over,
		stuck:   ending,
	},
	ending: {
		timeUp:      killing,
		gone:        over,
		daemonsOnly: over,
	},
	killing: {
		gone:        over,
		daemonsOnly: over,
	},
}
