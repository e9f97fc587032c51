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
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/terminal"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/protocol"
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
	once              seconds
	noFence, shared   bool
	shell             string
}

func newRun() *cobra.Command {
	f := runFlags{conflict: statusFailure, permits: 1, expiry: seconds(defaultExpiry), grace: seconds(5 * time.Second)}
	cmd := &cobra.Command{
		Use:     "run [flags] NAME [--] COMMAND [ARGUMENT...]",
		Short:   "Run a command while redlatch holds a lock",
		Long:    runManual,
		Example: runExamples,
		RunE:    func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	cmd.SetHelpTemplate(withShortHelp(runHelp))
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.SetInterspersed(false) // flags after COMMAND are passed to COMMAND
	flags.BoolVarP(&f.nonblock, "nonblock", "n", false, "fail at once if the lock is held")
	flags.VarP(&f.wait, "wait", "w", "wait for a holder for at most this many `seconds` (default: no limit)")
	flags.VarP(&integer{&f.conflict, 0, 255}, "conflict-exit-code", "E", "the exit `status` if the lock is held, or the job of --once is done")
	flags.StringVarP(&f.shell, "command", "c", "", "run this `text` with sh, or with bash if SHELL names it")
	flags.Var(&f.once, "once", "stand by until one host has succeeded; skip for `seconds` from its start")
	flags.BoolVarP(&f.shared, "shared", "s", false, "run as a reader, beside other readers")
	flags.Var(&integer{&f.permits, 1, protocol.MaxPermits}, "permits", "let this `number` of commands run at the same time, up to 1024")
	flags.Var(&f.grace, "grace", "wait this many `seconds` between SIGTERM and SIGKILL")
	flags.Var(&f.expiry, "expiry", "unless it is renewed, the lock expires after this many `seconds`")
	flags.Var(&f.minHold, "min-hold", "if the command succeeds, keep the lock for at least this many `seconds` (default 0)")
	flags.Var(&f.maxHold, "max-hold", "end the command's processes after this many `seconds` (default: no limit)")
	flags.Var(&f.guard, "restart-guard", "after a restart or a failover, a server grants no locks for this many `seconds`; 0: no protection (default: a pause after a restart)")
	flags.Var(&f.delay, "start-delay", "hold the lock for this many `seconds` before the command starts (default 0)")
	flags.BoolVar(&f.noFence, "no-fence", false, "do not set REDLATCH_FENCE, so that the servers need not allow TIME")
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "log the events of the lock to stderr")
	recordFlags(flags, valueFlags...)
	recordFlags(flags, "command")
	f.noDefault = true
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
	if err := cmp.Or(f.checkOnce(), f.checkShared(args[0]), checkFlockFlags(cmd.Flags(), f.permits)); err != nil {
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
	for _, warning := range f.ignoredSettings() {
		f.warn(warning)
	}
	if f.verbose {
		log := redlatch.LogTo(newLogger(config.Err, config.Servers))
		config.Options = append(config.Options, redlatch.WithHooks(log))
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
	return f.status(result, err)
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
	if isRelativeScript(name, command) {
		return hold.Config{}, usageErrorf("%s is the relative path of a script, so a run by another path would use another lock: use a fixed name, or the full path", display.Quoted(name))
	}
	wait := time.Duration(f.wait)
	switch {
	case f.nonblock:
		wait = 0
	case !f.flags.Changed("wait"):
		wait = -1
	}
	if err := checkDurations(f.expiry, f.guard); err != nil {
		return hold.Config{}, err
	}
	if err := checkStartDelay(f.expiry, f.delay); err != nil {
		return hold.Config{}, err
	}
	self, err := helperProgram()
	if err != nil {
		return hold.Config{}, err
	}
	var options []redlatch.Option
	if f.flags.Changed("restart-guard") { // an explicit 0 turns off the pause after a restart
		options = append(options, redlatch.WithRestartGuard(time.Duration(f.guard)))
	}
	return hold.Config{
		Name: name, Permits: f.permits, Command: command, Environment: withoutPasswords(os.Environ()), Wait: wait, Expiry: time.Duration(f.expiry), Grace: time.Duration(f.grace),
		Options: options, MinHold: time.Duration(f.minHold),
		MaxHold: time.Duration(f.maxHold), StartDelay: time.Duration(f.delay), NoFence: f.noFence || f.shared, Shared: f.shared,
		Once: time.Duration(f.once), LeavesProcesses: isOn(f.flags, "close"),
		Watchdog: helper(self, job.WatchdogName),
		Founder:  func() *exec.Cmd { return helper(self, job.FounderName) },
		Witness:  func() *exec.Cmd { return helper(self, job.WitnessName) },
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
		return []string{textShell(), "-c", f.shell}, nil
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
func (f *runFlags) status(result hold.Result, err error) error {
	ending := "the command was ended"
	if result.Finished {
		ending = "the command's background processes were ended"
	}
	switch {
	case errors.Is(err, redlatch.ErrMaxHold):
		return &statusError{statusMaxHold, fmt.Errorf("%s after --max-hold %s", ending, wording.Duration(time.Duration(f.maxHold)))}
	case errors.Is(err, hold.ErrNotStarted), errors.Is(err, hold.ErrStopped), errors.Is(err, dropin.ErrAbandoned), errors.Is(err, dropin.ErrLongKey):
		return &statusError{statusLost, err}
	case errors.Is(err, redlatch.ErrLost): // must precede ErrNoQuorum, because an error can match both
		return &statusError{statusLost, fmt.Errorf("%s: %w", ending, err)}
	case errors.Is(err, redlatch.ErrTaken) && f.once > 0: // -E 0 must not report an unfinished job as a success
		return &statusError{status: statusLost}
	case errors.Is(err, redlatch.ErrTaken), errors.Is(err, hold.ErrDone):
		return &statusError{status: f.conflict} // like flock, print no message
	case errors.Is(err, hold.ErrNoQuorum), errors.Is(err, redlatch.ErrNoQuorum):
		return &statusError{statusNoQuorum, err}
	case errors.Is(err, hold.ErrNotRun):
		return &statusError{statusOfNotRun(err), err}
	case err != nil:
		return err
	}
	switch ended := result.Status; {
	case ended.Signaled():
		return &statusError{status: 128 + int(ended.Signal())}
	case ended.ExitStatus() != 0:
		return &statusError{status: ended.ExitStatus()}
	case result.LateSignal != 0:
		return &statusError{status: 128 + int(result.LateSignal)}
	}
	return nil
}

// statusOfNotRun returns the exit status for an error that matches hold.ErrNotRun.
func statusOfNotRun(err error) int {
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return statusNotFound
	}
	return statusNotRun
}
