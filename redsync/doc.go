// Package redsync is a drop-in replacement for github.com/go-redsync/redsync/v4. It exports the same identifiers, uses
// the same keys on the servers, and returns the same errors. To use this package, replace
//
//	github.com/go-redsync/redsync/v4
//
// with
//
//	github.com/redlatch/redlatch/redsync
//
// in the imports of your program. A lock that is held through this package cannot be acquired through the original
// redsync, and vice versa. You can therefore migrate a service one process at a time.
//
// [Redsync.Redlatch], [Mutex.Redlatch] and [WithRedlatch] give access to features that the original redsync lacks.
//
// These are the most important differences:
//
//   - a call does not hang, even if a server does;
//   - a failed call leaves no keys on the servers that it can reach;
//   - an invalid configuration causes an error.
//
// docs/from-redsync.md describes the migration, and docs/limits.md its limits. integration/lab/limits.md lists the rare
// situations in which redsync does better.
package redsync
