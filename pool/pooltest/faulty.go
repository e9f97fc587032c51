// Package pooltest provides a server that fails on demand, for the tests of programs, and a test suite for drivers.
package pooltest

import (
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

// A Faulty is a [pool.Pool] that fails on demand. Use it to test how a program reacts to the failures of a lock server.
// A Faulty is safe for concurrent use, and can be used in a testing/synctest bubble.
//
// To simulate a restart that loses all data, wrap a memory.Node and call its Clear method.
type Faulty struct {
	server // the same value as faults, whose other methods are only for the tests of redlatch
	faults *protocoltest.Faulty
}

// A server has the methods that a Locker calls.
type server interface {
	protocol.Bounded
	protocol.Listener
	protocol.Reader
}

// Wrap returns a server that passes requests to p. It works normally until a method of Faulty makes it fail.
func Wrap(p pool.Pool) *Faulty {
	faults := protocoltest.Wrap(p)
	return &Faulty{server: faults, faults: faults}
}

// Hang makes the server store requests without answering them, like a server whose process is stopped.
//
// A test that calls Hang in a testing/synctest bubble must also call [Faulty.Resume], for example with defer.
// Otherwise, a release keeps waiting for the server, and the test panics at its end.
func (f *Faulty) Hang() { f.faults.Hang() }

// Resume ends the effect of Hang. The stored requests take effect in reverse order, because a real server can execute
// requests from different connections in any order. Calls that are still waiting receive their answers.
func (f *Faulty) Resume() { f.faults.Resume() }

// Refuse makes each request fail at once with err, like a server that refuses connections. If err is nil, the server
// accepts requests again.
func (f *Faulty) Refuse(err error) { f.faults.Refuse(err) }

// Delay sets how long each request takes to reach the server, and how long each answer or notification takes to return.
func (f *Faulty) Delay(request, answer time.Duration) { f.faults.Delay(request, answer) }

// FailListen makes all current and future subscriptions to notifications fail with err. If err is nil, they work again.
func (f *Faulty) FailListen(err error) { f.faults.FailListen(err) }
