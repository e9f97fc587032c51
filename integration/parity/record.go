package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// A record contains all that the page needs from a benchmark. The benchmark saves it as JSON.
type record struct {
	Machine string
	Took    time.Duration
	Rows    []recordedRow
}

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

func newRecord(rows []row, took time.Duration) record {
	rec := record{Machine: machine(), Took: took}
	for _, r := range rows {
		saved := recordedRow{Situation: r.situation}
		for _, one := range r.runs {
			saved.Runs = append(saved.Runs, one.raw)
		}
		if r.err != nil {
			saved.Error = r.err.Error()
		}
		rec.Rows = append(rec.Rows, saved)
	}
	return rec
}

// rows evaluates all observations.
func (rec record) rows() (rows []row) {
	for _, saved := range rec.Rows {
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
	}
	return r
}

func (rec record) save(path string) error {
	data, err := json.Marshal(rec)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o644)
}

func readRecord(path string) (record, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return record{}, err
	}
	var rec record
	if err := json.Unmarshal(data, &rec); err != nil {
		return record{}, fmt.Errorf("%s: %w", path, err)
	}
	if len(rec.Rows) == 0 {
		return record{}, fmt.Errorf("%s contains no situations", path)
	}
	return rec, nil
}

// publish saves a record. Only the record of a full run changes the page.
func publish(s settings, rec record) error {
	if !s.full {
		return rec.save(filepath.Join(s.data, partialRecord))
	}
	return errors.Join(rec.save(filepath.Join(s.data, fullRecord)), writePage(s.docs, rec))
}

// render writes the page from the record of the last full run.
func render(s settings) error {
	rec, err := readRecord(filepath.Join(s.data, fullRecord))
	if err != nil {
		return fmt.Errorf("%w: measure all situations first", err)
	}
	return writePage(s.docs, rec)
}

// writePage writes parity.md. It does nothing if docs is empty.
func writePage(docs string, rec record) error {
	if docs == "" {
		return nil
	}
	return os.WriteFile(filepath.Join(docs, "bench", "parity.md"), []byte(document(rec)), 0o644)
}
