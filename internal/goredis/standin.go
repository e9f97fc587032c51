package goredis

import (
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/redlatch/redlatch/internal/driver"
)

// A standIn makes a [mark] or a [stamp] appear in a hook's log as the argument that it replaces. None of its methods
// counts as a write of the command.
type standIn struct {
	original any         // an expiry of type int64, or the empty string
	printed  atomic.Bool // a hook has read the original, and might send that instead

	// written is how many attempts of a mark the server may have executed. In this place, it keeps a mark within 64 bytes.
	written atomic.Int32
}

// String returns the original argument as the server receives it.
func (s *standIn) String() string {
	s.printed.Store(true)
	return driver.Text(s.original)
}

// Format implements fmt.Formatter, because verbs such as %d and %#v ignore the method String.
func (s *standIn) Format(f fmt.State, verb rune) {
	s.printed.Store(true)
	shown := s.original
	if verb == 's' || verb == 'q' {
		shown = s.String()
	}
	fmt.Fprintf(f, fmt.FormatString(f, verb), shown)
}

// MarshalJSON implements json.Marshaler. An expiry stays a number.
func (s *standIn) MarshalJSON() ([]byte, error) {
	text := s.String()
	if _, isNumber := s.original.(int64); !isNumber {
		text = strconv.Quote(text)
	}
	return []byte(text), nil
}

// bytes returns the original argument for the connection.
func (s *standIn) bytes() []byte { return []byte(driver.Text(s.original)) }
