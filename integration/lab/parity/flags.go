package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// settings contains the values of the flags.
type settings struct {
	situations []situation
	render     bool
	full       bool          // no flag changes how the situations are measured, or omits some of them
	duration   time.Duration // 0 for the default of each situation
	once       bool
	list       bool
	verbose    bool
	docs       string
	hosts      report.Hosts
	data       string
	progress   io.Writer
}

func (s settings) durationOf(one situation) time.Duration { return cmp.Or(s.duration, one.duration()) }

const usage = `Usage: parity [flags] [DEPLOYMENT/CLIENT/LOAD/EVENT ...]

parity runs redsync, the drop-in and Do side by side, on Redis servers that it starts in Docker containers. Without
arguments, it runs situations that contain every pair of values, long holds across restarts and a failover, and loads
with deadlines. An argument names other situations, such as cluster/rueidis/saturated/none. Each part of an argument can
list several values, separated by commas, or be "all".
Figures appear in the order redsync/drop-in/Do. The file integration/lab/parity/method.md defines them, and these values:

  deployments  %s
  clients      %s
  loads        %s
  events       %s

`

// parse reads the flags and the arguments. It prints its errors to w.
func parse(args []string, w io.Writer) (settings, error) {
	s := settings{progress: w}
	var only *regexp.Regexp
	flags := flag.NewFlagSet("parity", flag.ContinueOnError)
	flags.SetOutput(w)
	flags.Func("only", "run only the situations whose names match this `regexp`", func(text string) (err error) {
		only, err = regexp.Compile(text)
		return err
	})
	flags.DurationVar(&s.duration, "for", 0, "the `duration` of each load, instead of 5 to 30 s")
	flags.BoolVar(&s.once, "once", false, "do not repeat situations that look worse")
	flags.BoolVar(&s.render, "render", false, "measure nothing, and write the page from the raw data of the last full run")
	flags.StringVar(&s.data, "data", "bin", "the `directory` for the raw data: "+fullRecord+" of a full run, "+partialRecord+" of other runs")
	flags.BoolVar(&s.list, "list", false, "print the names of the situations, and run nothing")
	flags.BoolVar(&s.verbose, "v", false, "also print medians and the most frequent errors")
	flags.StringVar(&s.docs, "docs", "", "the `directory` of the docs, which a run does not update if it has arguments, -only, -for or -once")
	s.hosts.AddFlags(flags)
	flags.Usage = func() {
		fmt.Fprintf(w, usage, join(deployments), join(clients), join(allLoads), join(allEvents))
		flags.PrintDefaults()
	}
	if err := flags.Parse(args); err != nil {
		return s, err
	}
	s.full = flags.NArg() == 0 && only == nil && s.duration == 0 && !s.once
	rows := slices.Concat(standbyRows, allRows(), deadlineRows())
	var err error
	if s.situations, err = choose(rows, flags.Args(), only); err == nil && s.duration < 0 {
		err = errors.New("the duration is negative: use a value such as 10s")
	}
	if s.render && (!s.full || s.docs == "") {
		err = errors.New("-render writes the whole page: use it with -docs, and without situations, -only, -for and -once")
	}
	if err != nil {
		fmt.Fprintln(w, "parity:", err)
	}
	return s, err
}

// choose returns the situations that the arguments name, or else the rows. If only is not nil, their names must match.
func choose(rows []situation, args []string, only *regexp.Regexp) ([]situation, error) {
	var chosen []situation
	if len(args) == 0 {
		chosen = rows
	}
	for _, arg := range args {
		parts := strings.Split(arg, "/")
		if len(parts) != 4 {
			return nil, fmt.Errorf("invalid situation %q: use DEPLOYMENT/CLIENT/LOAD/EVENT, after all flags", arg)
		}
		d, errD := pick(deployments, parts[0])
		c, errC := pick(clients, parts[1])
		l, errL := pick(allLoads, parts[2])
		e, errE := pick(allEvents, parts[3])
		if err := errors.Join(errD, errC, errL, errE); err != nil {
			return nil, err
		}
		possible := combine(d, c, l, e)
		if possible == nil {
			return nil, situation{d[0], c[0], l[0], e[0]}.validate()
		}
		chosen = append(chosen, possible...)
	}
	chosen = slices.DeleteFunc(chosen, func(s situation) bool { return only != nil && !only.MatchString(s.String()) })
	if len(chosen) == 0 {
		return nil, fmt.Errorf("no situation matches %q: see -list", only)
	}
	return chosen, nil
}

// pick returns the values that a part of an argument lists.
func pick[T ~string](known []T, part string) (picked []T, err error) {
	if part == "all" {
		return known, nil
	}
	for name := range strings.SplitSeq(part, ",") {
		if !slices.Contains(known, T(name)) {
			return nil, fmt.Errorf("unknown value %q: use one of %s", name, join(known))
		}
		picked = append(picked, T(name))
	}
	return picked, nil
}

func join[T ~string](values []T) string { return strings.Trim(fmt.Sprint(values), "[]") }
