package main

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
)

// machine describes the hardware and the software versions.
func machine() string {
	processor := ""
	info, _ := os.ReadFile("/proc/cpuinfo") // only Linux has this file
	if model := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); model != nil {
		processor = fmt.Sprintf(" (%s)", model[1])
	}
	var versions []string
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, m := range build.Deps {
			if regexp.MustCompile(`/(go-redsync|go-redis|gomodule|redis|valkey-io)/`).MatchString(m.Path) && !strings.Contains(m.Path, "redlatch") {
				versions = append(versions, strings.TrimPrefix(m.Path, "github.com/")+" "+m.Version)
			}
		}
	}
	return fmt.Sprintf("Servers and clients ran on one machine: %s/%s with %d cores%s, %s, `%s`.\nThe libraries: %s.",
		runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), processor, runtime.Version(), image, strings.Join(versions, ", "))
}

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
