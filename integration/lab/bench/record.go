package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// A record contains all that the page needs from a benchmark.
type record = report.Record[report.Results]

// publish saves the record of a full run, and presents it afterwards, so that a failure of the page loses no data. A run
// that writes no files prints all its figures instead.
func publish(w io.Writer, s settings, rec record) error {
	if s.out == "" || s.only != nil {
		p := page(rec)
		_, err := fmt.Fprint(w, report.Paragraphs(report.Table(p.Data), p.Findings()))
		return err
	}
	err := rec.Save(s.data)
	return errors.Join(err, present(w, s, rec))
}

// render presents the saved record.
func render(w io.Writer, s settings) error {
	rec, err := report.Load[report.Results](s.data)
	if err != nil {
		return err
	}
	return present(w, s, rec)
}

// present prints the findings to w, and writes the docs.
func present(w io.Writer, s settings, rec record) error {
	p := page(rec)
	fmt.Fprint(w, p.Findings())
	return p.Write(s.out, s.hosts)
}
