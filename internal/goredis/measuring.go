package goredis

import (
	"runtime"
	"strings"
	"sync/atomic"
)

// measurer is the latest place in go-redis that has measured a command, and writer is the latest other place.
var measurer, writer atomic.Uintptr

// measuring reports whether go-redis has called the caller, a MarshalBinary method, only to learn the size of a command.
// An AutoPipeliner does that up to twice before it sends the command. If a later version renames the function, each
// command counts as resent, which costs an additional command for a lock that is taken.
func measuring() bool {
	var pc [1]uintptr
	runtime.Callers(3, pc[:])
	switch pc[0] {
	case writer.Load():
		return false
	case measurer.Load():
		return true
	}
	frame, _ := runtime.CallersFrames([]uintptr{pc[0]}).Next()
	measures := strings.HasSuffix(frame.Function, ".cmdApproxBytes")
	if measures {
		measurer.Store(pc[0])
	} else {
		writer.Store(pc[0])
	}
	return measures
}
