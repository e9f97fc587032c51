package report

import (
	"fmt"
	"os"
	"strings"
)

// A Headline is a row of the README's comparison with redsync. What is the first cell, and identifies the row.
type Headline struct{ What, Redlatch, Redsync string }

// rewriteHeadlines replaces rows in a file. It changes nothing if the path is empty, or if a row is missing.
func rewriteHeadlines(path string, headlines []Headline) error {
	if path == "" {
		return nil
	}
	old, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	text := string(old)
	for _, h := range headlines {
		before, rest, found := strings.Cut(text, "\n| "+h.What+" |")
		if !found {
			return fmt.Errorf("%s has no table row %q: add the row, and use -render", path, h.What)
		}
		_, after, _ := strings.Cut(rest, "\n")
		text = before + "\n" + tableRow(h.What, h.Redlatch, h.Redsync) + after
	}
	return writeFile(path, []byte(text))
}
