package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
)

// observedRows returns the rows of a full run in which Do has a second holder everywhere, and the first row has failed.
func observedRows() (rows []row) {
	o := observation{To: time.Second, Deadline: time.Minute, Allowance: 8, Busy: "7 %"}
	for c := range contenders {
		o.Logs[c] = []Log{{Calls: []workload.Call{held(0, 1, 10, 50)}, Gets: []Get{unanswered}, Connections: Connections{Peak: 3}}}
	}
	o.Logs[do] = append(o.Logs[do], Log{Calls: []workload.Call{held(0, 1, 20, 30)}})
	for _, s := range slices.Concat(allRows(), standbyRows, deadlineRows()) {
		rows = append(rows, row{situation: s, runs: []run{o.evaluate(s)}})
	}
	rows[0].runs, rows[0].err = nil, errors.New("no server")
	return rows
}

// The record of a full run survives a page that fails, and a later partial run.
func TestRenderRepeatsThePageOfTheFullRun(t *testing.T) {
	rows := observedRows()
	hosts := report.Hosts{Readme: filepath.Join(t.TempDir(), "README.md"), Guide: filepath.Join(t.TempDir(), "guide.md")}
	s := settings{full: true, docs: t.TempDir(), data: t.TempDir(), hosts: hosts}
	if err := render(io.Discard, s); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want a missing record", err)
	}
	if err := publish(io.Discard, s, newRecord(rows)); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("got %v, want a missing README", err)
	}
	s.docs = t.TempDir()
	path := filepath.Join(s.docs, "bench", "parity.md")
	if err := publish(io.Discard, settings{docs: s.docs, data: s.data}, newRecord(rows[:2])); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want no page after a partial run", err)
	}
	for from, to := range map[string]string{"../../../README.md": hosts.Readme, "../../../docs/from-redsync.md": hosts.Guide} {
		text, err := os.ReadFile(from)
		if err := errors.Join(err, os.WriteFile(to, text, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if err := render(io.Discard, s); err != nil {
		t.Fatal(err)
	}
	want := page(rows, "").Findings()
	if got, err := os.ReadFile(path); err != nil || !strings.Contains(string(got), want) {
		t.Errorf("got %v and\n%s\nwant\n%s", err, got, want)
	}
}
