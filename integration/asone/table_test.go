package asone

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"testing"
	"time"
)

// A program is a row of the table. Its function makes calls until ctx ends, and returns when these calls have returned.
type program struct {
	name string
	run  func(ctx context.Context, w *world)
}

var programs = []program{
	{"handler", handler},
	{"hot-mutex", hotMutex},
	{"busy-lock", busyLock},
	{"duplicates", duplicates},
	{"cron", cron},
	{"cron-in-new-processes", cronInNewProcesses},
	{"cron-without-standbys", cronWithoutStandbys},
	{"daily", daily},
	{"cache", cacheMisses},
	{"leader", leader},
	{"transfers", transfers},
	{"exports", exports},
	{"exports-at-once", exportsAtOnce},
	{"readers", readers},
	{"uploads", uploads},
	{"hot-tokens", hotTokens},
	{"overload", overload},
	{"stampede", stampede},
	{"drop-in-lock", dropInLock},
	{"drop-in-cron", dropInCron},
	{"drop-in-cron-in-new-processes", dropInCronInNewProcesses},
	{"short-wait", shortWait},
	{"thumbnails", thumbnails},
	{"shards", shards},
}

func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1)   // the race detector can crash if two threads run timers of one bubble
	debug.SetGCPercent(400) // saves time, because a play creates much garbage beside a small heap
	os.Exit(m.Run())
}

func TestTable(t *testing.T) {
	for _, p := range programs {
		t.Run(p.name, func(t *testing.T) {
			judges := make(map[time.Duration]*record) // by the restart guard
			for _, l := range layouts {
				t.Run(l.name, func(t *testing.T) {
					if judges[l.guard] == nil {
						judges[l.guard] = play(t, p, l.judge())
					}
					compare(t, play(t, p, l), judges[l.guard], l.judgedFrom)
				})
			}
		})
	}
}
