// Package message keeps the constant text of a message apart from its values. The library and the command can therefore
// word the same message differently, without changing a name, an owner or a server's reply in the message.
//
// A format is a constant of the library. Its arguments are formatted by their type:
//
//	Wording        by its method Word
//	error          by [Style.Error]
//	time.Duration  by Style.Duration
//	other types    by package fmt; the caller passes untrusted strings through package display
package message

import (
	"fmt"
	"strings"
)

// A Wording is a value whose text depends on the [Style].
type Wording interface{ Word(Style) string }

// A Func is a function that implements [Wording].
type Func func(Style) string

// Word implements [Wording].
func (f Func) Word(s Style) string { return f(s) }

// A Constant is a constant text of the library, which may name Go options.
type Constant string

// Word implements [Wording].
func (c Constant) Word(s Style) string {
	if s.Terms == nil {
		return string(c)
	}
	return s.Terms.Replace(string(c))
}

// A Node is the index of a server.
type Node int

// Word returns the name of the server, or else a text such as "node #0".
func (n Node) Word(s Style) string { return s.name(int(n), "node #") }

// Errorf is like [fmt.Errorf], but the error is a [Wording]. The verb %w is allowed only for the first error among the
// arguments. The arguments are formatted later, and must not change.
func Errorf(format string, args ...any) error {
	if false {
		_ = fmt.Errorf(format, args...) // makes go vet check the callers
	}
	return &formatted{format, args}
}

type formatted struct {
	format string
	args   []any
}

func (e *formatted) Error() string { return e.Word(Style{}) }

func (e *formatted) Word(s Style) string {
	return s.Sprintf(strings.Replace(e.format, "%w", "%v", 1), e.args...)
}

func (e *formatted) Unwrap() error {
	for _, arg := range e.args {
		if err, ok := arg.(error); ok && strings.Contains(e.format, "%w") {
			return err
		}
	}
	return nil
}
