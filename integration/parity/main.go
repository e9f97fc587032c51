// Command parity runs redsync, the drop-in and Do side by side on real servers, and reports the situations in which
// redlatch is worse than redsync. See --help, and method.md for the method.
//
// The file cover.go selects the situations, measure.go schedules their runs, and play.go performs one run. The files
// figures.go, verdict.go and targets.go evaluate the runs, and document.go and overload.go write the results.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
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

// compare measures the situations, and prints the results. After a full run, it also writes them to the docs.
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
	plain := filter(rows, func(s situation) bool { return !s.Load.hasDeadlines() })
	if len(plain) > 0 && !s.loadOnly {
		fmt.Printf("%s\n%s\n", rowsTable(plain), summary(plain))
	}
	if len(plain) < len(rows) || s.loadOnly {
		fmt.Print(loadResults(rows))
	}
	if s.full && s.docs != "" {
		if err := write(s, rows, time.Since(began)); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(rows, row.missing) {
		return errors.New("some situations were not measured")
	}
	return nil
}

// write writes load.md and, unless only the load was measured, parity.md.
func write(s settings, rows []row, took time.Duration) error {
	if err := writePage(s.docs, "load", loadDocument(rows), loadSummary(rows)); err != nil || s.loadOnly {
		return err
	}
	plain := filter(rows, func(s situation) bool { return !s.Load.hasDeadlines() })
	return writePage(s.docs, "parity", document(plain, took), summary(plain))
}

// writePage writes the page with the given name, and its summary in from-redsync.md.
func writePage(docs, name, page, summary string) error {
	if err := os.WriteFile(filepath.Join(docs, "bench", name+".md"), []byte(page), 0o644); err != nil {
		return err
	}
	path := filepath.Join(docs, "from-redsync.md")
	guide, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	text, err := withSummary(string(guide), name, summary)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return os.WriteFile(path, []byte(text), 0o644)
}
