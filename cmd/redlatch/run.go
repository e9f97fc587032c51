//go:build unix

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/hold"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/job"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/program"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/terminal"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/pool"
)

// runFlags contains the values of the flags of redlatch run.
type runFlags struct {
	connection
	nonblock, verbose bool
	conflict, permits int
	wait              seconds
	expiry, grace     seconds
	minHold, maxHold  seconds
	guard, delay      seconds
	noFence, shared   bool
	shell             string
}

func newRun() *cobra.Command {
	f := runFlags{conflict: statusFailure, permits: 1, expiry: seconds(defaultExpiry), grace: seconds(5 * time.Second)}
	cmd := &cobra.Command{
		Use:   "run [flags] NAME [--] COMMAND [ARGUMENT...]",
		Short: "Run a command while redlatch holds a lock",
		Long: `Run waits for the lock NAME, runs the command, and releases the lock when the
command has ended. So the command runs on one machine at a time.

A duration is a number of seconds, such as 90 or 0.5, or has units, such as
500ms, 1m30s, 1d12h or 1w. A day is 24 hours.

The command:

The command runs in its own process group, and without a shell unless you use -c
or a script without #!. If PATH is not set, redlatch searches /usr/local/bin,
/usr/bin and /bin.

Redlatch holds the lock until all processes of the command have ended. On Linux,
they include those in other process groups, as below timeout(1) or set -m. On
other systems, they are only the command's own group.

When the command has exited, its other processes have the time of --grace to end
by themselves. Then they receive SIGTERM, and SIGKILL after another --grace, and
redlatch names one of them. The command keeps its exit status, even if the lock
is lost or --max-hold passes meanwhile. Only a SIGINT in that wait makes the
status 130.

The environment of the command contains these variables:

    REDLATCH_NAME     the name of the lock
    REDLATCH_FENCE    a fencing token: a number that is greater for each new
                      holder of the lock; not set with --no-fence or --shared
    REDLATCH_PERMIT   the number of the permit, from 0 to K-1; 0 without
                      --permits
    REDLATCH_VALUE    the value that identifies this holder on the servers
    REDLATCH_UNTIL    the time at which the lock expires unless redlatch renews
                      it, in seconds since 1970

For the fencing token, the servers must let scripts call TIME. Otherwise,
redlatch exits at once with the status 69, unless you use --no-fence.

Redlatch removes the passwords of the servers from the environment of the
command. If the command itself uses redlatch, set REDLATCH_PASSWORD_FILE, which
redlatch does not remove.

Signals and the terminal:

Redlatch forwards INT, TERM, HUP and QUIT to the command's processes, and USR1
and USR2 to the command's own process. It drops the immediate copy of a signal
that timeout(1) sends. After a SIGTERM, it waits for the processes that ran at
that time, until the lock is lost or --max-hold has passed. Younger processes
then have the time of --grace. In a systemd unit, set KillMode=mixed, or the
processes receive SIGTERM from both systemd and redlatch.

In a pipeline or a script, the command receives the terminal only when it uses
the terminal. Until then, Ctrl-C also reaches the calling script. If the command
then fails, redlatch ends by SIGINT, so that the script stops.

Processes that redlatch cannot end:

A daemon that calls setsid continues without the lock. So does a job behind a
client such as docker exec, kubectl exec or ssh, which outlives that client. Run
redlatch on the far side instead.

Only root can kill the processes of another user, so use "sudo redlatch run NAME
COMMAND" instead of "redlatch run NAME sudo COMMAND". Such a process keeps the
lock until it ends, or for a while after --max-hold. But if the command has
exited by itself and the process is in another process group, redlatch names the
process and releases the lock.

Waiting:

Redlatch waits for a holder silently, except on a terminal. It reports the
restart guard and failing servers on stderr. Without --permits, it also reports
a key that never expires, a long --min-hold, and a nested run.

Do not nest runs for one lock, because the inner run waits for the outer one.
Even a reader inside a reader does so if a writer waits between them.

Expiry and loss:

While the command runs, redlatch renews the lock. If the lock is about to
expire, or was lost, the command's processes receive SIGTERM, and SIGKILL after
--grace. With the defaults, a command survives an outage of the servers of about
13 seconds. If it needs more time to stop, raise --grace and --expiry together.
Redlatch rejects an expiry that is too short for --grace or --node-timeout.

If redlatch itself is killed, its watchdog kills the command's processes.

Readers and permits:

` + sharedHelp + `

With --permits K, up to K commands run at the same time. Each permit is a lock
of its own, with its own fencing tokens and its own --min-hold. Permit 0 is the
plain lock. If hosts use different numbers, the greatest one is the limit.

Restarts and failovers:

A server that has lost a key can grant the lock to a second holder. To prevent
that, give all clients of the lock --start-delay or --restart-guard. The time
must cover their longest --expiry, plus the time for which an old master keeps
serving after a failover. To test a value, pass it to redlatch check.

With --start-delay, redlatch holds the lock for that time before it starts the
command. -n, -w and --max-hold do not count the delay. --min-hold counts it, but
the delay does not protect a retained lock. A signal during the delay releases
the lock, and redlatch exits with 128 plus the number of the signal.

--restart-guard must also cover the longest --min-hold. The guard needs INFO and
TIME in scripts, and on a Redis Cluster a NAME with the hash tag {redlatch}, as
in app:{redlatch}:report. Its waiting period begins when a client first uses the
guard on a new, restarted or promoted server. With -n, that first run fails with
the status 69, even if the restart was long ago. To avoid this, run redlatch
check with the same --restart-guard every minute.

` + flockHelp + `

` + connectHelp + `

` + runStatuses,
		Example: `  # Wait for the lock, and then run the script.
  redlatch run nightly-report -- ./report.sh

  # Do not wait. The exit status is 99 if another machine runs the script.
  redlatch run -n -E 99 nightly-report -- ./report.sh

  # Run once, although the crontabs of several hosts start it every 10 minutes.
  redlatch run -n -E 0 --min-hold 300 clean-up -- ./clean-up.sh

  # Run one migration at a time, even through a failover of a Redis Cluster.
  redlatch run --start-delay 38 schema -- ./migrate.sh

  # Run beside other readers, but never beside a run without -s.
  redlatch run -s catalog -- ./read.sh

  # Run on at most three machines at a time.
  redlatch run --permits 3 export -- ./export.sh

  # Wait for 10 seconds at most, and use a shell.
  redlatch run -w 10 backup -c 'pg_dump shop > shop.sql && gzip -f shop.sql'`,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.SetInterspersed(false) // flags after COMMAND are passed to COMMAND
	flags.BoolVarP(&f.nonblock, "nonblock", "n", false, "fail at once if another client holds the lock")
	flags.VarP(&f.wait, "wait", "w", "wait for a holder for at most this many `seconds` (default: no limit)")
	flags.VarP(&integer{&f.conflict, 0, 255}, "conflict-exit-code", "E", "the exit `status` if another client holds the lock")
	flags.StringVarP(&f.shell, "command", "c", "", "run this `text` with sh -c")
	flags.BoolVarP(&f.shared, "shared", "s", false, "hold the lock as a reader, together with other readers")
	flags.Var(&integer{&f.permits, 1, pool.MaxPermits}, "permits", "let this `number` of commands run at the same time, up to 1024")
	flags.Var(&f.grace, "grace", "wait this many `seconds` between SIGTERM and SIGKILL, and for processes that outlive the command")
	flags.Var(&f.expiry, "expiry", "the lock expires after this many `seconds` unless redlatch renews it")
	flags.Var(&f.minHold, "min-hold", "if the command succeeds, keep the lock for at least this many `seconds` (default 0)")
	flags.Var(&f.maxHold, "max-hold", "end the command after this many `seconds` (default: no limit)")
	flags.Var(&f.guard, "restart-guard", "after a restart or a failover, a server grants no locks for this many `seconds` (default: no guard)")
	flags.Var(&f.delay, "start-delay", "hold the lock for this many `seconds` before the command starts (default: no delay)")
	flags.BoolVar(&f.noFence, "no-fence", false, "do not set REDLATCH_FENCE, so that the servers need not allow TIME")
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "log the events of the lock to stderr")
	recordFlags(flags, valueFlags...)
	recordFlags(flags, "command")
	f.connection.add(flags)
	addFlockFlags(flags, &f.shared)
	addVersionFlag(cmd)
	return cmd
}

// run runs the command. It returns nil if the command has succeeded.
func (f *runFlags) run(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || args[0] == "" {
		return usageErrorf("missing name of the lock: use redlatch run NAME -- COMMAND")
	}
	// Flags may also follow the name of the lock.
	if err := cmd.Flags().Parse(args[1:]); err != nil {
		return usageErrorf("%v", err)
	}
	if help, _ := cmd.Flags().GetBool("help"); help {
		return cmd.Help()
	}
	if version, _ := cmd.Flags().GetBool("version"); version {
		return printVersion(cmd)
	}
	if err := cmp.Or(f.checkShared(args[0]), checkFlockFlags(cmd.Flags(), f.permits)); err != nil {
		return err
	}
	config, err := f.config(args[0], cmd.Flags().Args())
	if err != nil {
		return err
	}
	if config.Servers, err = f.open(); err != nil {
		return err
	}
	if err := f.checkGrace(config.Servers.Locker(), config.Servers.NodeTimeout()); err != nil {
		return err
	}
	config.Err = cmd.ErrOrStderr()
	warnOfReservedName(config.Err, config.Name)
	for _, warning := range f.ignoredSettings() {
		f.warn(warning)
	}
	if f.verbose {
		config.Options = append(config.Options, redlatch.WithHooks(redlatch.LogTo(newLogger(config.Err, config.Servers))))
	} else {
		config.Terminal = terminal.Of(config.Err)
	}
	surviveBrokenPipes()
	received, stop := notifySignals()
	defer stop()
	config.Signals = received
	result, err := hold.Run(cmd.Context(), config)
	config.Servers.Close()
	if result.Interrupted || endedByCtrlC(err) {
		exitBySIGINT()
	}
	if errors.Is(err, hold.ErrNotRun) && servers.MayContainPassword(config.Command[0]) { // a URL, or a quoted command line
		return &statusError{statusOfNotRun(err), fmt.Errorf("%w %s: for a command line of the shell, use -c", hold.ErrNotRun, hidden)}
	}
	return f.status(result.Status, err)
}

// endedByCtrlC reports whether an error of hold.Run means that Ctrl-C has ended the wait for the lock.
func endedByCtrlC(err error) bool {
	var received *signalError
	return errors.As(err, &received) && received.signal == os.Interrupt && job.SharesCtrlC()
}

// exitBySIGINT kills this process with SIGINT. An interrupted shell script that runs redlatch then aborts too, whereas it
// would continue if redlatch exited normally. The function returns only if this process survives the signal, which happens
// if it ignores SIGINT or is the first process of a container.
func exitBySIGINT() {
	if signal.Ignored(syscall.SIGINT) || os.Getpid() == 1 {
		return
	}
	signal.Reset(syscall.SIGINT)
	syscall.Kill(os.Getpid(), syscall.SIGINT)
	select {}
}

// config returns the configuration that the flags describe. If the flags are invalid, the error is a *usageError.
func (f *runFlags) config(name string, arguments []string) (hold.Config, error) {
	command, err := f.command(name, arguments)
	if err != nil {
		return hold.Config{}, err
	}
	wait := time.Duration(f.wait)
	switch {
	case f.nonblock:
		wait = 0
	case !f.flags.Changed("wait"):
		wait = -1
	}
	if err := checkDurations(f.expiry, f.minHold, f.guard); err != nil {
		return hold.Config{}, err
	}
	if err := checkStartDelay(f.expiry, f.delay); err != nil {
		return hold.Config{}, err
	}
	watchdog, err := newWatchdog()
	if err != nil {
		return hold.Config{}, err
	}
	return hold.Config{
		Name: name, Permits: f.permits, Command: command, Environment: withoutPasswords(os.Environ()), Wait: wait, Expiry: time.Duration(f.expiry), Grace: time.Duration(f.grace),
		Options: []redlatch.Option{
			redlatch.WithMinHold(time.Duration(f.minHold)), redlatch.WithRestartGuard(time.Duration(f.guard)),
			allowReservedName,
		},
		MaxHold: time.Duration(f.maxHold), StartDelay: time.Duration(f.delay), NoFence: f.noFence || f.shared, Shared: f.shared, Watchdog: watchdog,
	}, nil
}

// command returns the program to run and its arguments, or a *usageError. The slice contains the arguments that follow
// the name and the flags.
func (f *runFlags) command(name string, arguments []string) ([]string, error) {
	switch {
	case len(replacedValues(f.flags, "command")) > 0:
		return nil, usageErrorf("-c is given several times: join the commands, as in -c 'first && second'")
	case f.shell != "" && len(arguments) > 0:
		return nil, usageErrorf("unexpected argument %s: -c takes the whole command, so quote it", display.Quoted(arguments[0]))
	case f.shell != "":
		return []string{program.Shell, "-c", f.shell}, nil
	case len(arguments) > 0:
		return arguments, nil
	case f.flags.Changed("command"):
		return nil, usageErrorf("the text of -c is empty: to run nothing, use -c true")
	case isDescriptor(name):
		return nil, usageErrorf("missing command: redlatch cannot lock a file descriptor, so use redlatch run NAME -- COMMAND")
	}
	return nil, usageErrorf("missing command: use redlatch run %s -- COMMAND", display.Text(name))
}

// checkGrace returns a *usageError if --expiry is too short for --grace and for the node timeout of l, which is 0 by
// default.
func (f *runFlags) checkGrace(l *redlatch.Locker, nodeTimeout time.Duration) error {
	options := []redlatch.Option{redlatch.WithExpiry(time.Duration(f.expiry)), redlatch.WithGrace(time.Duration(f.grace) + hold.KillMargin)}
	if checkLock(l, "name", options...) == nil {
		return nil
	}
	needs := fmt.Sprint("--grace ", &f.grace)
	if nodeTimeout > 0 {
		needs += fmt.Sprint(" and --node-timeout ", (*seconds)(&nodeTimeout))
	}
	enough := 2*time.Duration(f.grace) + 4*nodeTimeout + time.Second
	return usageErrorf("--expiry %v is too short for %s: use --expiry %v", &f.expiry, needs, (*seconds)(&enough))
}

// status converts the result of hold.Run to an error that determines the exit status of redlatch.
func (f *runFlags) status(ended syscall.WaitStatus, err error) error {
	switch {
	case errors.Is(err, redlatch.ErrMaxHold):
		return &statusError{statusMaxHold, fmt.Errorf("the command was ended after --max-hold %s", wording.Duration(time.Duration(f.maxHold)))}
	case errors.Is(err, hold.ErrNotStarted):
		return &statusError{statusLost, err}
	case errors.Is(err, redlatch.ErrLost): // must precede ErrNoQuorum, because an error can match both
		return &statusError{statusLost, fmt.Errorf("the command was ended: %w", err)}
	case errors.Is(err, redlatch.ErrTaken):
		return &statusError{status: f.conflict} // like flock, print no message
	case errors.Is(err, hold.ErrNoQuorum), errors.Is(err, redlatch.ErrNoQuorum):
		return &statusError{statusNoQuorum, err}
	case errors.Is(err, hold.ErrNotRun):
		return &statusError{statusOfNotRun(err), err}
	case err != nil:
		return err
	}
	code := ended.ExitStatus()
	if ended.Signaled() {
		code = 128 + int(ended.Signal())
	}
	if code == 0 {
		return nil
	}
	return &statusError{status: code}
}

// statusOfNotRun returns the exit status for an error that matches hold.ErrNotRun.
func statusOfNotRun(err error) int {
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return statusNotFound
	}
	return statusNotRun
}
