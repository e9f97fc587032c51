package redlatch

import (
	"cmp"
	"context"

	"github.com/redlatch/redlatch/internal/config"
	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/protocol"
)

// This file decides whether a call may proceed. Mutex.configure validates the settings once, and each call then reads the
// results. The methods checkAcquire and checkConfigAndContext return the finished error of a call. The others return only
// the reason for such an error.

// configure applies the options, and validates the resulting settings.
func (m *Mutex) configure(options ...Option) {
	for i, option := range options {
		if option == nil {
			option = invalidOption(badConfig("option #%d is nil", i))
		}
		option((*privateMutex)(m))
	}
	m.err = cmp.Or(m.invalid, m.locker.err, m.checkCommonConfig())
	m.acquireErr = cmp.Or(m.refused, m.checkOptions(), m.checkStartDelay())
}

// checkAcquire returns an error if a call with the given context must not try to acquire the lock.
func (m *Mutex) checkAcquire(ctx context.Context) error {
	switch err := m.checkConfigAndContext(ctx); {
	case err != nil:
		return err
	case m.locker.isClosed():
		return m.failed(ErrClosed)
	}
	return m.checkNesting(ctx)
}

// checkConfigAndContext returns an error if the configuration is invalid or ctx has ended.
func (m *Mutex) checkConfigAndContext(ctx context.Context) error {
	if err := m.checkConfig(); err != nil {
		return m.failed(err)
	}
	if ctx.Err() != nil {
		return m.failed(lease.Ended(ctx)...)
	}
	return nil
}

// checkRelease returns an error if l cannot be released. It does not check settings that a release does not need, such
// as the expiry, because some programs use a Mutex only to release a lock.
func (m *Mutex) checkRelease(l *acquisition) error {
	if l != nil {
		return m.err
	}
	return cmp.Or(m.checkConfig(), ErrNotHeld)
}

// checkConfig returns an error if the configuration is invalid.
func (m *Mutex) checkConfig() error { return cmp.Or(m.err, m.acquireErr) }

// checkCommonConfig returns an error if a problem with the name or the options affects every method of m. It does
// not check the settings that only some methods need.
func (m *Mutex) checkCommonConfig() error {
	switch {
	case len(m.engine.Key) > config.MaxText:
		return tooLong("name", m.engine.Key)
	case m.locker.switches && !m.terms.AllowsSwitchingClient():
		return badConfig("a MultiDBClient switches between independent servers without their locks, so a lock could have two holders: " +
			"use a client for one server, or pass one pool for each of three or more servers to New")
	case !m.terms.AllowsReservedNames() && protocol.IsHelperKey(m.engine.Key):
		return badConfig("this name is reserved for a helper key of another lock: use another name")
	case m.terms.Fenced && !protocol.CanFence(m.engine.Key):
		return badConfig("WithFence does not support this name: it is empty, or has a closing brace but no hash tag such as {user}")
	}
	var ofPermits, ofReaders, ofMinHold error
	if m.terms.Permits != 1 {
		ofPermits = m.checkPermits()
	}
	if m.terms.Shared {
		ofReaders = m.checkShared()
	}
	if m.own.minHold { // Unlock needs the setting too
		ofMinHold = m.checkMinHold()
	}
	return cmp.Or(ofPermits, ofReaders, ofMinHold)
}

// hasGivenValue reports whether the latest lock of m comes from WithValue.
func (m *Mutex) hasGivenValue() bool {
	l := m.current()
	return l != nil && l.Lease.Inherited()
}

// tooLong returns the error for a text that exceeds config.MaxText. The error omits the text, which can be a value.
func tooLong(what, text string) error {
	return badConfig("the %s has %d bytes: it must have at most 1 MiB", what, len(text))
}
