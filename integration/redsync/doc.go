// Package redsync compares redlatch and its drop-in replacement with redsync on real servers. The libraries must store
// the same keys, exclude each other, and give the same results for the same calls, apart from the listed differences.
// The package also tests the drop-in under faults, and the upgrade of running processes from redsync.
package redsync
