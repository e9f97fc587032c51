package servers

import (
	"strings"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
)

// ErrorText returns the text of a server's error, with a remedy if one is known.
func ErrorText(err error) string {
	text := wording.Translate(strings.TrimSuffix(strings.TrimPrefix(err.Error(), "pool: "), "."))
	return text + remedyOf(err)
}

// ErrorTexts returns a text that lists the errors of several servers, each after the name of its server. The slice errs
// contains an error or nil for each server, in the order of c.Servers. If consecutive errors have the same remedy, the
// text contains the remedy only once.
func (c *Configuration) ErrorTexts(errs []error) string {
	var texts []string
	for i, err := range errs {
		if err == nil {
			continue
		}
		if last := len(texts) - 1; last >= 0 {
			texts[last] = strings.TrimSuffix(texts[last], remedyOf(err))
		}
		texts = append(texts, c.Servers[i].Name+": "+ErrorText(err))
	}
	return strings.Join(texts, "; ")
}

// Explain wraps an error of the library in an error whose text is written for users of the command: see
// [wording.Translate]. The text does not begin with "redlatch: ". Explain returns nil if err is nil.
func (c *Configuration) Explain(err error) error {
	if err == nil {
		return nil
	}
	return &explained{err, wording.Translate(strings.TrimPrefix(err.Error(), "redlatch: "), c.Names()...)}
}

type explained struct {
	error
	text string
}

func (e *explained) Error() string { return e.text }
func (e *explained) Unwrap() error { return e.error }
