package main

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// A record contains all that the pages need from a benchmark. It is saved with gob, because JSON has no infinite ratios.
type record struct {
	About   string
	Results report.Results
}

func (rec record) save(path string) error {
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(rec); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, data.Bytes(), 0o644)
}

// write writes results.md, its picture and the headline figures.
func (rec record) write(s settings) error {
	return errors.Join(
		os.WriteFile(filepath.Join(s.out, "results.md"), []byte(document(rec.Results, rec.About)), 0o644),
		os.WriteFile(filepath.Join(s.out, "handoff.svg"), []byte(handoffPicture(rec.Results)), 0o644),
		rewriteReadme(s.readme, rec.Results),
	)
}

// render writes the pages from the saved record.
func render(s settings) error {
	data, err := os.ReadFile(s.data)
	if err != nil {
		return fmt.Errorf("%w: measure all sections first", err)
	}
	var rec record
	if err := gob.NewDecoder(bytes.NewReader(data)).Decode(&rec); err != nil {
		return fmt.Errorf("%s: %w", s.data, err)
	}
	return rec.write(s)
}
