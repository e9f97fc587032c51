package report

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestEachLossCountsOnce(t *testing.T) {
	got := lossesTable([]Loss{
		{Group: "waits", Text: "small", Factor: 2},
		{Group: "turns", Text: "other", Factor: 2, Noise: true},
		{Group: "waits", Text: "large", Factor: 3},
		{Group: "waits", Text: "chance", Factor: 9, Noise: true},
	})
	const want = `|  | worse | within noise | worst case |
|---|---|---|---|
| waits | 2 | 1 | large |
| turns | 0 | 1 | other |
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestWrite(t *testing.T) {
	const old = "text\n| wait, long | 1 | 2 |\n| wait | 3 | 4 |\n\nend\n"
	for _, c := range []struct {
		headlines []Headline
		readme    string
		fails     bool
	}{
		{[]Headline{{"wait", "5", "6"}}, strings.Replace(old, "3 | 4", "5 | 6", 1), false},
		{[]Headline{{"wait", "5", "6"}, {"unknown", "7", "8"}}, old, true},
	} {
		dir := t.TempDir()
		readme := filepath.Join(dir, "README.md")
		guide := filepath.Join(dir, "guide.md")
		if err := errors.Join(writeFile(readme, []byte(old)), writeFile(guide, []byte(old))); err != nil {
			t.Fatal(err)
		}
		p := Page{Name: "page", Method: "How.", Data: [][]string{{"a", "b"}, {"1,5", "2"}}, Readme: c.headlines}
		p.Guide = []Headline{{"wait, long", "8", "9"}}
		if err := p.Write(dir, Hosts{Readme: readme, Guide: guide}); (err != nil) != c.fails {
			t.Errorf("%v: got %v, want an error: %t", c.headlines, err, c.fails)
		}
		if got := read(t, readme); got != c.readme {
			t.Errorf("got the README %q, want %q", got, c.readme)
		}
		if got, want := read(t, guide), strings.Replace(old, "1 | 2", "8 | 9", 1); got != want {
			t.Errorf("got the guide %q, want %q", got, want)
		}
		if got, want := read(t, dir, "page.csv"), "a,b\n\"1,5\",2\n"; got != want {
			t.Errorf("got the data %q, want %q", got, want)
		}
		if got, want := read(t, dir, "page.md"), p.Findings()+"\n## Method\n\nHow.\n"; !strings.HasSuffix(got, want) {
			t.Errorf("got the page %q, want the end %q", got, want)
		}
	}
}

func TestRecord(t *testing.T) {
	path := filepath.Join(t.TempDir(), "bin", "record.gob")
	if _, err := Load[Results](path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want a missing file", err)
	}
	want := Record[Results]{About: Machine("a server"), Results: Results{"ratio": {1, math.Inf(1)}}}
	if err := want.Save(path); err != nil {
		t.Fatal(err)
	}
	if got, err := Load[Results](path); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	if _, err := Load[[]string](path); err == nil {
		t.Error("got nil for the record of another benchmark, want an error")
	}
}
