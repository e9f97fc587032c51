package report

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// A Page contains the results of a benchmark for users. Its texts are in Markdown.
type Page struct {
	Name         string // of the files, without an extension
	Title        string
	Introduction string
	Summary      string
	LossesTitle  string
	LossesNote   string // says how the losses are counted
	Losses       []Loss
	Method       string
	Data         [][]string // the rows of the CSV file, beginning with the heading
	Readme       []Headline // the figures of Do
	Guide        []Headline // the figures of the drop-in
}

// Findings returns the summary and the losses.
func (p Page) Findings() string {
	return Paragraphs("## Summary", p.Summary, "## "+p.LossesTitle, p.LossesNote, lossesTable(p.Losses))
}

// Write writes the page and its CSV file into the directory. It also replaces the page's headlines in the hosts.
// If one file fails, Write still writes the others.
func (p Page) Write(dir string, hosts Hosts) error {
	link := fmt.Sprintf("[%[1]s.csv](%[1]s.csv) has the figures of every run.", p.Name)
	text := Paragraphs("# "+p.Title, p.Introduction+"\n"+link, p.Findings(), "## Method", p.Method)
	path := filepath.Join(dir, p.Name)
	return errors.Join(
		writeFile(path+".md", []byte(text)),
		writeCSV(path+".csv", p.Data),
		rewriteHeadlines(hosts.Readme, p.Readme),
		rewriteHeadlines(hosts.Guide, p.Guide),
	)
}

func writeCSV(path string, rows [][]string) error {
	var data bytes.Buffer
	if err := csv.NewWriter(&data).WriteAll(rows); err != nil {
		return err
	}
	return writeFile(path, data.Bytes())
}

func writeFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o644)
}
