package report

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
)

// A Record contains the raw data from which a benchmark writes its page.
type Record[T any] struct {
	About   string // describes the run; see [Machine]
	Results T
}

// Save writes the record to a file. The format is gob, because JSON has no infinite ratios.
func (r Record[T]) Save(path string) error {
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(r); err != nil {
		return err
	}
	return writeFile(path, data.Bytes())
}

// Load reads a file that [Record.Save] has written.
func Load[T any](path string) (Record[T], error) {
	var r Record[T]
	data, err := os.ReadFile(path)
	if err != nil {
		return r, fmt.Errorf("%w: complete a full run first", err)
	}
	if err := gob.NewDecoder(bytes.NewReader(data)).Decode(&r); err != nil {
		return r, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}
