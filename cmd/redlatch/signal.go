package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// notifySignals returns a channel that receives signals such as SIGTERM, which ask this program to end. The returned
// function restores the default effect of these signals. A signal that was ignored when this process started, such as
// SIGHUP under nohup, stays ignored.
func notifySignals() (received chan os.Signal, stop func()) {
	received = make(chan os.Signal, 16)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		if !signal.Ignored(s) {
			signal.Notify(received, s)
		}
	}
	return received, func() { signal.Stop(received) }
}

// surviveBrokenPipes makes a write to a pipe without a reader fail, instead of killing this process. Unlike with
// signal.Ignore, child processes still start with the default effect of SIGPIPE.
func surviveBrokenPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// A signalError contains the signal that has cancelled a context.
type signalError struct{ signal os.Signal }

// Error returns an empty string, because the user who has sent the signal needs no message.
func (e *signalError) Error() string { return "" }

func (e *signalError) number() int {
	if number, ok := e.signal.(syscall.Signal); ok {
		return int(number)
	}
	return statusFailure
}

// withSignals returns a context that is cancelled when a signal asks this program to end. The cause is then a
// *signalError. The returned function cancels the context and restores the default effect of the signals.
func withSignals(parent context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(parent)
	received, stop := notifySignals()
	go func() {
		select {
		case s := <-received:
			cancel(&signalError{s})
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		stop()
		cancel(nil)
	}
}
