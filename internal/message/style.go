package message

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/display"
)

// A Style words messages for one audience. The zero Style is that of the library. Each field is optional.
type Style struct {
	Terms    *strings.Replacer          // applies to formats and constants, but never to values
	Duration func(time.Duration) string // replaces time.Duration.String
	Servers  []string                   // the names of the servers, by index
	Remedy   func(error) string         // replaces the library's advice for the error of a server
}

// Sprintf formats a message. The package documentation describes the arguments.
func (s Style) Sprintf(format string, args ...any) string {
	if false {
		_ = fmt.Sprintf(format, args...) // makes go vet check the callers
	}
	values := make([]any, len(args))
	for i, arg := range args {
		values[i] = arg
		switch arg := arg.(type) {
		case error:
			values[i] = s.Error(arg)
		case Wording:
			values[i] = arg.Word(s)
		case time.Duration:
			if s.Duration != nil {
				values[i] = s.Duration(arg)
			}
		}
	}
	return fmt.Sprintf(Constant(format).Word(s), values...)
}

// Error returns the text of err, on one line. If err is neither a [Wording] nor a wrapper with the text of a Wording,
// its text can come from a server or a user. Such a text is only escaped and cut.
func (s Style) Error(err error) string {
	if err == nil {
		return "<nil>"
	}
	if w, ok := err.(Wording); ok {
		return w.Word(s)
	}
	text := err.Error()
	if inner := errors.Unwrap(err); inner != nil && inner.Error() == text {
		return s.Error(inner)
	}
	if text == context.Canceled.Error() || text == context.DeadlineExceeded.Error() {
		return Constant(text).Word(s)
	}
	return display.Sentence(strings.TrimRight(text, " "))
}

// Advice returns the remedy for the error of a server, or "". The argument own is the result of protocol.Remedy.
func (s Style) Advice(err error, own string) string {
	if s.Remedy != nil {
		return s.Remedy(err)
	}
	return Constant(own).Word(s)
}

// Labels returns a label for each of the first n servers: its name, or else a text such as "#0".
func (s Style) Labels(n int) []string {
	labels := make([]string, n)
	for i := range labels {
		labels[i] = s.name(i, "#")
	}
	return labels
}

func (s Style) name(node int, prefix string) string {
	if node >= 0 && node < len(s.Servers) {
		return display.Text(s.Servers[node])
	}
	return prefix + strconv.Itoa(node)
}

type styleKey struct{}

// WithStyle returns a context that makes redlatch.Locker.Check write its report in the given style.
func WithStyle(ctx context.Context, s Style) context.Context {
	return context.WithValue(ctx, styleKey{}, s)
}

// StyleOf returns the argument of [WithStyle], or the zero Style.
func StyleOf(ctx context.Context) Style {
	s, _ := ctx.Value(styleKey{}).(Style)
	return s
}
