// Package readings creates values of time.Time for simulated machines. The caller can set the monotonic reading and the
// wall clock reading of such a value independently.
package readings

import (
	"time"
	"unsafe"
)

// With returns a time with the monotonic reading of mono and the wall clock reading of wall. Both arguments must have a
// monotonic reading. Package time has no such function.
func With(mono, wall time.Time) time.Time {
	(*layout)(unsafe.Pointer(&wall)).mono = (*layout)(unsafe.Pointer(&mono)).mono
	return wall
}

// layout is the memory layout of a time.Time with a monotonic reading. TestWith fails if a new release of Go changes
// this layout.
type layout struct {
	wall uint64
	mono int64
	_    *time.Location
}
