package servers

import (
	"slices"
	"strings"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/message"
)

// ErrorText returns the text of an error of s, with a remedy if one is known.
func (s *Server) ErrorText(err error) string { return causeOf(err) + s.advice(err) }

// causeOf returns the text of a server's error.
func causeOf(err error) string {
	return strings.TrimSuffix(strings.TrimPrefix(wording.Style.Error(err), "pool: "), ".")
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
		remedy := c.Servers[i].advice(err) // a constant, which contains no text of the user
		if c.isPrevious {
			remedy = strings.ReplaceAll(remedy, "--redis", "--previous")
		}
		if last := len(texts) - 1; last >= 0 {
			texts[last] = strings.TrimSuffix(texts[last], remedy)
		}
		texts = append(texts, display.Text(c.Servers[i].Name)+": "+causeOf(err)+remedy)
	}
	return strings.Join(texts, "; ")
}

// Style returns [wording.Style] with the names of the servers and the remedies of the command.
func (c *Configuration) Style() message.Style {
	style := wording.Style
	style.Servers = c.Names()
	style.Remedy = func(err error) string {
		silent := c.Servers[max(0, slices.IndexFunc(c.Servers, (*Server).mightNeedTLS))] // err does not name its server
		return strings.TrimSuffix(strings.TrimPrefix(silent.advice(err), " ("), ")")
	}
	return style
}

// Explain wraps an error of the library in an error whose text is written for users of the command: see
// [Configuration.Style]. The text does not begin with "redlatch: ". Explain returns nil if err is nil.
func (c *Configuration) Explain(err error) error {
	if err == nil {
		return nil
	}
	return &explained{err, strings.TrimPrefix(c.Style().Error(err), "redlatch: ")}
}

type explained struct {
	error
	text string
}

func (e *explained) Error() string { return e.text }
func (e *explained) Unwrap() error { return e.error }
