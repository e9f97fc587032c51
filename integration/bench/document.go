package main

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/integration/bench/internal/task"
	"github.com/redlatch/redlatch/integration/internal/report"
)

// document returns the text of results.md. It omits figures that were not measured.
func document(r report.Results, about string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Measurements\n\n%s\n\n## Targets\n\n", about)
	b.WriteString(`These are the figures that a user would notice. Most of them compare redlatch with another library that uses the same client
library. Each figure is the median of all runs, next to the lowest and the highest run. Each ratio is taken within one run, in
which the libraries take turns in random order. All calls have a context that can be cancelled. Unless a figure says
otherwise, redlatch uses its default pools, which do not batch.

`)
	b.WriteString(report.Targets(targets, r))
	if ping := r.Median("round trip"); ping > 0 {
		fmt.Fprintf(&b, "\nThe servers that are 1 ms away answer a PING after %s. That is one round trip.\n", report.Duration(time.Duration(ping)))
	}
	if len(r["handoff 2 "+handoffPeers[0]]) > 0 {
		b.WriteString(`
## Contention

Processes take turns under one lock and hold it for 2 ms each. A handoff lasts from the call of Unlock to the return of the next
Lock, in another process that was waiting. A process that has released the lock asks for it again after another process has
acquired it.

![` + handoffTitle + `](handoff.svg)

`)
		b.WriteString(handoffTable(r))
	}
	if len(r["names redigo"]) > 0 {
		b.WriteString("\n## Many locks at once\n\n![" + namesTitle + "](names.svg)\n\n")
		b.WriteString("The bars named batching show redlatch with `NewBatchingPool`.\n\n" + namesTable(r))
	}
	if len(r[capacityFigure(capacityLocks[0])]) > 0 {
		b.WriteString(`
## Held locks without batching

A go-redis client has 10 connections to a server that is 100 ms away. Five goroutines acquire locks with the default expiry of
8 s. The table shows how many locks are still held 16 s after the last one was acquired, in a single run.

`)
		b.WriteString(capacityTable(r))
	}
	if len(r[task.All()[0].Name+" harm"]) > 0 {
		b.WriteString(`
## What needs no lock

16 processes do [each task](../need-a-lock.md) as often as they can: in one step of Redis, and in several steps under a lock.
Without a lock, the same steps lose updates or do things twice. The last column is the share of such calls.

`)
		b.WriteString(tasksTable(r))
	}
	return b.String() + permitsText(r)
}

// withPermits returns the text of results.md with a new section about permits. All other figures stay as they are.
func withPermits(text string, r report.Results, quick bool) string {
	text, _, _ = strings.Cut(text, permitsHeading)
	if text += permitsText(r); quick {
		text += "\n" + quickNote + "\n"
	}
	return text
}

const quickNote = "**This was a quick run, which measures everything only once.**"

// about describes the machine and the software versions. The argument info is the server's reply to INFO.
func about(info string, quick bool) string {
	_, server, _ := strings.Cut(info, "redis_version:")
	server, _, _ = strings.Cut(server, "\r")
	text := fmt.Sprintf("`make bench` writes this page. Servers and clients ran on one machine: %s/%s with %d cores, %s, Redis %s.",
		runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), runtime.Version(), server)
	var versions []string
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range info.Deps {
			if slices.Contains(compared, m.Path) {
				versions = append(versions, strings.TrimPrefix(m.Path, "github.com/")+" "+m.Version)
			}
		}
	}
	text += "\nThe other libraries: " + strings.Join(versions, ", ") + "."
	if quick {
		text += "\n\n" + quickNote
	}
	return text
}

// compared is the list of modules that the benchmark compares with redlatch.
var compared = []string{
	"github.com/bsm/redislock", "github.com/go-redsync/redsync/v4", "github.com/gomodule/redigo", "github.com/redis/go-redis/v9", "github.com/redis/rueidis",
}
