package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// A record contains all that the page needs from a benchmark.
type record = report.Record[[]recordedRow]

// A recordedRow contains the observations of a row.
type recordedRow struct {
	Situation situation
	Runs      []observation
	Error     string // the reason why a run is missing
}

// An observation contains the raw data of one run. The times are those of soak.Clock.
type observation struct {
	Logs      [contenders][]Log
	From, To  time.Duration // the span in which turns and finished requests count
	Deadline  time.Duration // a call without an answer has waited until this time
	Allowance int           // see run
	Busy      string        // see run
}

func newRecord(rows []row) record {
	rec := record{About: report.Machine(image)}
	for _, r := range rows {
		saved := recordedRow{Situation: r.situation}
		for _, one := range r.runs {
			saved.Runs = append(saved.Runs, one.raw)
		}
		if r.err != nil {
			saved.Error = r.err.Error()
		}
		rec.Results = append(rec.Results, saved)
	}
	return rec
}

// rowsOf evaluates all observations.
func rowsOf(rec record) (rows []row) {
	for _, saved := range rec.Results {
		r := row{situation: saved.Situation}
		for _, o := range saved.Runs {
			r.runs = append(r.runs, o.evaluate(r.situation))
		}
		if saved.Error != "" {
			r.err = errors.New(saved.Error)
		}
		rows = append(rows, r)
	}
	return rows
}

// evaluate returns the figures of all contenders.
func (o observation) evaluate(s situation) run {
	m := demands[s.Load]
	r := run{raw: o, allowance: o.Allowance, busy: o.Busy}
	r.capacity = m.Capacity(s.Deployment.roundTrip()) * (o.To - o.From).Seconds()
	for c, logs := range o.Logs {
		r.figures[c] = evaluate(logs, max(1, m.Permits), span{o.From, o.To}, o.Deadline)
		r.figures[c].unserved = unservedCalls(logs, s.Deployment.maxWait())
	}
	return r
}

// publish saves a record, and presents it afterwards, so that a failure of the page loses no data.
func publish(w io.Writer, s settings, rec record) error {
	name := partialRecord
	if s.full {
		name = fullRecord
	}
	err := rec.Save(filepath.Join(s.data, name))
	return errors.Join(err, present(w, s, rec))
}

// render presents the record of the last full run.
func render(w io.Writer, s settings) error {
	rec, err := report.Load[[]recordedRow](filepath.Join(s.data, fullRecord))
	if err != nil {
		return err
	}
	return present(w, s, rec)
}

// present prints the findings to w. Only the record of a full run changes the docs.
func present(w io.Writer, s settings, rec record) error {
	rows := rowsOf(rec)
	p := page(rows, rec.About)
	fmt.Fprint(w, report.Paragraphs(p.Findings(), reasons(rows)))
	if !s.full || s.docs == "" {
		return nil
	}
	return p.Write(filepath.Join(s.docs, "bench"), s.hosts)
}
