package main

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/integration/bench/internal/task"
	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/report"
)

// document returns the text of results.md. It omits figures that were not measured.
func document(r report.Results, about string) string {
	var b strings.Builder
	// part writes paragraphs and tables. In a raw string, ´ stands for a backquote.
	part := func(texts ...string) {
		for _, text := range texts {
			b.WriteString("\n" + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "´", "`") + "\n")
		}
	}
	has := func(figure string) bool { return len(r[figure]) > 0 }
	someOf := func(duels ...duel) bool {
		return slices.ContainsFunc(duels, func(d duel) bool { return d.measured(r) })
	}

	b.WriteString("# Benchmarks\n")
	part(`This page compares the speed of redlatch with the speed of other Go lock libraries for Redis, the peers. One section
lists [where redlatch loses](#where-redlatch-loses). Another page compares the [features](comparison.md).`,
		"## Method", about, method)
	if has(key(names64.title, ours)) {
		part("## Throughput", `Goroutines in one process acquire and release locks without a pause. ´AutoPipeline()´ is the pipelining client of
go-redis. Higher figures are better. A ratio above 1 means that redlatch is faster. Parentheses show the lowest and the
highest run.`)
		for _, l := range loads {
			part("### "+l.title, l.table(r))
		}
	}
	if someOf(latencyDuels()...) {
		part("## Time of a call", `One goroutine acquires and releases a free lock. A proxy adds the distance. On the busy server, 20 other connections
send commands without a pause. The peer is redsync, the only one that supports all these clients and several servers.`,
			duelTable(r, latencyDuels()...))
	}
	if someOf(handoffDuels()...) || someOf(awayHandoffDuel) {
		part("## Contention", `Processes take turns under one lock, and hold it for 2 ms each. A handoff lasts from the end of one holder's work to the
beginning of the work in a process that was waiting. A process asks for the lock again after another process has acquired
it. If the fewest and the most turns of a process are close, the lock is fair.`)
	}
	if someOf(handoffDuels()...) {
		part(handoffTable(r), "!["+handoffTitle+"](handoff.svg)")
	}
	if someOf(awayHandoffDuel) {
		part("Two processes also take turns through a proxy that adds 1 ms. A ´PING´ through the proxy takes "+duration(r.Median("round trip"))+".",
			duelTable(r, awayHandoffDuel, awayWaitDuel))
	}
	if someOf(waitingMemory) {
		part("## Waiting goroutines", `Goroutines in one process wait for a lock that another process holds. Process memory is what the process has obtained
from the operating system, including connections and garbage.`, duelTable(r, waitingCommands, waitingMemory))
	}
	if someOf(crashDuel) {
		part("## Crashed holders", "A process is killed while another process waits for its locks, which expire after 1 s.", duelTable(r, crashDuel))
	}
	locks, waiters := has(lockScaling.growth(lockScaling.costs[0])), has(waiterScaling.growth(waiterScaling.costs[0]))
	if locks || waiters {
		part("## Cost of each lock and waiter", `These tables show whether redlatch on go-redis slows down as one process holds more locks, or has more waiters. No peer
was measured. Each figure is the cost of one lock or one waiter. Time is the processor time of the client process, with the
garbage collector paused. Memory is the heap that remains after a collection.`)
	}
	if locks {
		part("The process acquires "+report.Number(worker.Pace)+` locks per second with ´Hold´, and later renews them at the same pace. The expiry therefore
grows with the number of locks. A lock that ´Do´ holds also needs the stack of the calling goroutine.`, lockScaling.table(r))
	}
	if waiters {
		part(`Goroutines call ´Do´ for one held lock, and join its queue. Either each goroutine then has a turn, or all are cancelled at
once. The figures include the goroutine, its stack and its context.`, waiterScaling.table(r))
	}
	capacity, held := has(capacityFigure(capacityLocks[0])), has(key("held lost", batching))
	if capacity || held {
		part("## Held locks on a distant server", `The server is 100 ms away, and redlatch renews the locks. No peer was measured. Of the peers, only rueidislock renews locks.`)
	}
	if capacity {
		part(`With ´NewPool´ and 10 connections of go-redis, five goroutines acquire the locks. The table shows how many locks are still
held two expiries after the last one was acquired. See [Capacity](../operating.md#capacity) for the limit.`, capacityTable(r))
	}
	if held {
		part("With pipelining, a renewal does not occupy a connection. Each process holds its locks with ´Do´ for one and a half expiries.", heldTable(r))
	}
	if someOf(severalDuel) {
		part("## Permits", `Three processes with k goroutines each compete for k permits on go-redis, and hold each permit for 50 ms. A permit is busy
while its holder's function runs. A script counts as one command. No peer has permits.`, permitsTable(r))
	}
	if has(fmt.Sprint("crowd commands ", crowdSizes[0])) {
		part(crowdsPart(r))
	}
	if has(readCommands) {
		part("## Readers and writers", fmt.Sprintf(`A free read is one ´Do´ with ´WithShared´ on a free lock. For the wait of a writer, %d readers acquire one lock without a
pause, and a hold lasts %s on average. The writer and each reader have their own client and ´Locker´ in one process.
No peer has readers.`, busyReaders, report.Duration(readerHold)), readersTable(r))
	}
	if someOf(severalDuel) {
		part("## Several names", "One goroutine acquires and releases 100 free names with go-redis, on a server that is 1 ms away.", severalTable(r))
	}
	if has(task.All()[0].Name + " harm") {
		part("## What needs no lock", `16 processes do [each task](../using.md#do-you-need-a-lock) as often as they can: in one step of Redis, and in several steps under a lock.
Without a lock, the same steps lose updates or do things twice. The last column is the share of such calls.`, tasksTable(r))
	}
	part("## Where redlatch loses", losses(r))
	return b.String()
}

const method = `- redlatch runs ´Do´ with an empty function, on a pool from ´NewPool´ unless a row says otherwise. A peer runs its calls
  to acquire and to release a lock, such as ´LockContext´ and ´UnlockContext´. Each call has a new context that can be cancelled.
- For the throughput and the time of a call, the libraries share one process and one client object. They take short turns
  in random order, and each ratio compares turns of the same round. rueidislock always creates its own client.
- go-redis has its default pool size, and redigo keeps 64 idle connections. redsync retries without a limit, and redislock
  retries every 100 ms. rueidislock uses one key for each lock. Locks expire after 8 s, or after 2 s with the restart guard.
- Each figure is the median of five runs. Crashed holders and the cost of each lock and waiter have three runs, and held
  locks on a distant server have one.
- The servers compete with the clients for the cores, and there is no network between them unless a row names a distance.
  Expect other absolute figures on your machines.`

const quickNote = "**This was a quick run, which measures everything only once.**"

// about describes the machine and the software versions. The argument info is the server's reply to INFO.
func about(info string, quick bool) string {
	_, server, _ := strings.Cut(info, "redis_version:")
	server, _, _ = strings.Cut(server, "\r")
	text := fmt.Sprintf("`make bench` writes this page. Servers and clients ran on one machine:\n"+
		"%s/%s with %d cores, %s, Redis %s.",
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
