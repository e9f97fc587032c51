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
	original any                // an expiry of type int64, or the empty string
	call     *driver.ClientCall // nil in a pipeline
	printed  atomic.Bool        // a hook has read the original, and might send that instead
	written  atomic.Int32       // how many attempts of a mark the server may have executed

	// earlyPrints counts the prints before the first write and before the end of the command's context. Go-redis would not
	// send a copy with a context that has ended.
	earlyPrints atomic.Int32
}

// String returns the original argument as the server receives it.
func (s *standIn) String() string {
	s.notePrint()
	return driver.Text(s.original)
}

// Format implements fmt.Formatter, because verbs such as %d and %#v ignore the method String.
func (s *standIn) Format(f fmt.State, verb rune) {
	s.notePrint()
	shown := s.original
	if verb == 's' || verb == 'q' {
		shown = driver.Text(s.original)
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

func (s *standIn) notePrint() {
	s.printed.Store(true)
	ended := s.call != nil && driver.Ended(&s.call.Context)
	if s.written.Load() == 0 && !ended {
		s.earlyPrints.Add(1)
	}
}

// bytes returns the original argument for the connection.
func (s *standIn) bytes() []byte { return []byte(driver.Text(s.original)) }
