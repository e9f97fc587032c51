package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/internal/rig/workload"
)

// observedRows returns the rows of a full run in which Do has a second holder everywhere, and the first row has failed.
func observedRows() (rows []row) {
	o := observation{To: time.Second, Deadline: time.Minute, Allowance: 8, Busy: "7 %"}
	for c := range contenders {
		o.Logs[c] = []Log{{Calls: []workload.Call{held(0, 1, 10, 50)}, Gets: []Get{unanswered}, Connections: Connections{Peak: 3}}}
	}
	o.Logs[do] = append(o.Logs[do], Log{Calls: []workload.Call{held(0, 1, 20, 30)}})
	for _, s := range slices.Concat(allRows(), deadlineRows()) {
		rows = append(rows, row{situation: s, runs: []run{o.evaluate(s)}})
	}
	rows[0].runs, rows[0].err = nil, errors.New("no server")
	return rows
}

func TestRenderRepeatsThePageOfTheFullRun(t *testing.T) {
	s := settings{full: true, docs: t.TempDir(), data: filepath.Join(t.TempDir(), "bin")}
	page, rows := filepath.Join(s.docs, "bench", "parity.md"), observedRows()
	if err := errors.Join(os.Mkdir(filepath.Dir(page), 0o755), publish(s, newRecord(rows, time.Minute))); err != nil {
		t.Fatal(err)
	}
	s.full = false
	if err := publish(s, newRecord(rows[:2], time.Second)); err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile(page)
	if err != nil || !strings.HasPrefix(string(want), introduction+results(rows, "\n"+causes)) {
		t.Fatalf("got %v and\n%s\nwant the results of the full run", err, want)
	}
	if err := errors.Join(os.Remove(page), render(s)); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(page); err != nil || string(got) != string(want) {
		t.Errorf("got %v and\n%s\nwant\n%s", err, got, want)
	}
}

func TestRenderNeedsARecord(t *testing.T) {
	s := settings{data: t.TempDir()}
	if err := render(s); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want a missing file", err)
	}
	for _, text := range []string{"{", "{}"} {
		if err := os.WriteFile(filepath.Join(s.data, fullRecord), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := render(s); err == nil {
			t.Errorf("%s: got nil, want an error", text)
		}
	}
}
