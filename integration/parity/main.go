// Command parity runs redsync, the drop-in and Do side by side on real servers, and reports the situations in which
// redlatch is worse than redsync. See --help, and method.md for the method.
//
// The file cover.go selects the situations, measure.go schedules their runs, and play.go performs one run. The files
// figures.go, verdict.go and targets.go evaluate the runs, and record.go saves their raw data. The files document.go and
// overload.go write the page, and causes.md explains the situations that are worse.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/servers"
)

const (
	// guardVariable is the name of an environment variable that makes this program run as a cleanup process. That
	// process removes the containers if the benchmark crashes. See servers.Engine.Guard.
	guardVariable = "REDLATCH_PARITY_GUARD"

	lifetime = time.Hour // if this program crashes, a later run can remove the containers after this time

	// The files for the raw data. A partial run must not replace the data of the page.
	fullRecord, partialRecord = "parity.json", "parity-partial.json"
)

func main() {
	if os.Getenv(guardVariable) != "" {
		exitIf(servers.KeepGuard(os.Args[1]))
		return
	}
	process.ServeIfWorker(new(Worker))
	s, err := parse(os.Args[1:], os.Stderr)
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		os.Exit(2) // parse has printed the reason
	}
	if s.list {
		for _, one := range s.situations {
			fmt.Println(one)
		}
		return
	}
	if s.render {
		exitIf(render(s))
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	exitIf(compare(ctx, s))
}

func exitIf(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "parity:", err)
		os.Exit(1)
	}
}

// compare measures the situations, and prints and saves the results. After a full run, it also writes the page.
func compare(ctx context.Context, s settings) (err error) {
	began := time.Now()
	engine, err := servers.Find(lifetime)
	if err != nil {
		return err
	}
	if err := engine.Need(image, oldImage); err != nil {
		return err
	}
	stopGuard, err := engine.Guard(guardVariable + "=1")
	if err != nil {
		return err
	}
	defer func() {
		_, _, closeErr := engine.Close()
		err = errors.Join(err, closeErr, stopGuard())
	}()
	rows := measure(ctx, s, func(one situation) (run, error) { return play(ctx, engine, one, s.durationOf(one)) })
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	fmt.Print(results(rows, ""))
	if err := publish(s, newRecord(rows, time.Since(began))); err != nil {
		return err
	}
	if slices.ContainsFunc(rows, row.missing) {
		return errors.New("some situations were not measured")
	}
	return nil
}
