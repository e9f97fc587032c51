package report

import (
	"flag"
	"fmt"
	"os"
	"strings"
)

// A Headline is a row of a comparison with redsync in another page. What is the first cell, and identifies the row.
type Headline struct{ What, Redlatch, Redsync string }

// Hosts contains the paths of the pages that show headlines. A page with an empty path is not written.
type Hosts struct {
	Readme string
	Guide  string // the migration guide
}

// AddFlags defines the flags that set the paths.
func (h *Hosts) AddFlags(flags *flag.FlagSet) {
	flags.StringVar(&h.Readme, "readme", "", "the `file` whose headline figures of Do are rewritten together with the page")
	flags.StringVar(&h.Guide, "guide", "", "the `file` whose headline figures of the drop-in are rewritten together with the page")
}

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
