package redlatch

import (
	"math"
	"strings"
	"time"
)

// This file contains the decisions in which the drop-in replacement for redsync, or a deprecated option, differs from
// the default. The algorithm asks these methods, and does not read the field settings.redsync.

// tries returns how many times a call may try to acquire the lock.
func (s *settings) tries() int {
	switch {
	case s.maxWait == 0:
		return 1
	case s.redsync.Tries > 0:
		return s.redsync.Tries
	case s.deprecated.delay && s.maxWait == math.MaxInt64:
		return oldTries
	}
	return math.MaxInt
}

// retryDelay returns how long to wait before the next try.
func (s *settings) retryDelay(tries int) time.Duration {
	if s.hasCustomDelays() {
		return s.redsync.Delay(tries)
	}
	return minRetryDelay + s.machine.N(maxRetryDelay-minRetryDelay)
}

// hasCustomDelays reports whether the user has set the delays between tries.
func (s *settings) hasCustomDelays() bool { return s.redsync.Delay != nil }

// countsTries reports whether the user has set the number of tries or their delays.
func (s *settings) countsTries() bool {
	return s.redsync.Tries > 0 || s.hasCustomDelays() || s.reusesValues()
}

// resolvesSplitVotes reports whether a call with a single try may ask again after a split vote.
func (s *settings) resolvesSplitVotes() bool { return s.redsync.Tries == 0 || s.deprecated.tries }

// yieldsToPollers reports whether calls leave a busy lock free from time to time, for clients that only poll.
func (s *settings) yieldsToPollers() bool { return s.redsync.Shares }

// generatesValues reports whether the user has set a function that generates the values.
func (s *settings) generatesValues() bool { return s.redsync.Generate != nil }

// newValue returns the value for a new attempt to acquire the lock.
func (s *settings) newValue() (string, error) {
	if !s.generatesValues() {
		return s.values.Next(), nil
	}
	value, err := s.redsync.Generate()
	if err == nil && value == "" {
		err = badConfig("the function that generates values has returned an empty value")
	}
	return strings.Clone(value), err
}

// reusesValues reports whether all tries of a call have the same value, which other clients might use as well.
func (s *settings) reusesValues() bool { return s.redsync.OneValue }

// valuesRecur reports whether a later try or a later lock might have the same value, such as the name of a worker.
func (s *settings) valuesRecur() bool {
	return s.reusesValues() || s.generatesValues() && !s.redsync.UniqueValues
}

// countsRestoredKeys reports whether a node that has lost the key can still vote for an extension.
func (s *settings) countsRestoredKeys() bool { return s.redsync.SetNXOnExtend }

// outwaitsValidity reports whether a release or a check keeps waiting for the nodes after the lock's validity has ended.
func (s *settings) outwaitsValidity() bool { return s.redsync.OutwaitsValidity }

// failsFast reports whether the user prefers a prompt return to a release on every node.
func (s *settings) failsFast() bool { return s.redsync.FailFast }

// firstNode returns which of the given number of nodes receives a request first.
func (s *settings) firstNode(nodes int) int {
	if !s.redsync.Shuffle {
		return 0
	}
	return int(s.machine.N(time.Duration(nodes)))
}

// timeoutShare returns the node timeout as a fraction of the expiry, or 0 if the user has set no such fraction.
func (s *settings) timeoutShare() float64 { return s.redsync.TimeoutFactor }

// subtractsPrecision reports whether the validity of a lock ends earlier by the duration expiryPrecision.
func (s *settings) subtractsPrecision() bool { return !s.redsync.WholeValidity }

// allowsReservedNames reports whether a lock may have the name of a helper key.
func (s *settings) allowsReservedNames() bool { return s.redsync.AnyName }

// foreignProblem returns the error of an invalid option of redsync, or nil.
func (s *settings) foreignProblem() error { return s.redsync.Err }
