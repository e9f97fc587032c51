package worker

import (
	"runtime"
	"runtime/debug"
	"syscall"
	"time"
)

// processorTime returns how much processor time this process has used, including the time in the kernel.
func processorTime() time.Duration {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// pauseCollector stops the garbage collector until the caller calls resume. Otherwise, a short measurement would depend
// on whether a collection happens to fall into it.
func pauseCollector() (resume func()) {
	percent := debug.SetGCPercent(-1)
	return func() { debug.SetGCPercent(percent) }
}

// liveMemory collects the garbage, and returns the size of the remaining objects and stacks. It also returns free memory
// to the operating system, so that the next measurement pays for its pages regardless of what ran before.
func liveMemory() (heap, stacks int64) {
	runtime.GC() // a sync.Pool keeps its objects for one collection
	debug.FreeOSMemory()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc), int64(m.StackInuse)
}
