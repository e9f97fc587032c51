// Package soak tests locks on real servers while servers, the network and clients fail at random.
//
// [Run] runs one round. Several client processes (see [Client]) contend for locks. Each client has several workers,
// which acquire, extend and release locks in a random order, or let redlatch renew the locks. Half of the locks have
// the default timeouts, and the other locks have a hard limit. Each client connects to each server through a proxy. At
// any time, faults affect at most one client and a minority of the servers. When all faults have ended, every worker
// must acquire a lock. Then the clients end.
//
// A round succeeds if
//
//   - no lock has two holders at any time (package history);
//   - the calls are linearizable ([Check]): each call takes effect at a moment between its start and its end, and at
//     each moment, a lock has at most one owner;
//   - every call returns in time;
//   - without a hard limit, TryLock does not give up early on a single server that is silent;
//   - at the end of the round, no keys, goroutines or connections are left.
//
// A busy machine makes a round slower, but does not make it fail. [Run] first measures the round trips to the servers,
// and chooses a [Pace] at which all timeouts are much longer than the round trips.
//
// All processes read the same clock. The seed determines the actions and their order. The timing differs from run to
// run. Reusing a seed is therefore likely, but not certain, to reproduce a failure.
package soak
