package main

import (
	"fmt"
	"os"
)

// processors contains the clock ticks of all processors since the machine has started.
type processors struct{ busy, all int }

// readProcessors returns zeros, except on Linux.
func readProcessors() processors {
	stat, _ := os.ReadFile("/proc/stat")
	var user, nice, system, idle, disk, interrupts, soft, stolen int
	fmt.Sscanf(string(stat), "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &disk, &interrupts, &soft, &stolen)
	busy := user + nice + system + interrupts + soft + stolen
	return processors{busy, busy + idle + disk}
}

// busySince returns how busy the processors have been, as a percentage. It returns "?" if that is unknown.
func (p processors) busySince(before processors) string {
	if p.all == before.all {
		return "?"
	}
	return fmt.Sprint(100*(p.busy-before.busy)/(p.all-before.all), " %")
}
