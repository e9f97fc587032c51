package protocol

import (
	"slices"
	"testing"
)

// Each parser accepts its reply, but not after one element has received a wrong type.
func TestParsersRejectEachMistypedElement(t *testing.T) {
	const one = int64(1)
	parsers := map[string]struct {
		reply   []any
		accepts func(reply []any) bool
	}{
		"wait": {[]any{one, one, one, "owner", "next", one}, func(reply []any) bool {
			_, err := new(Request).waitAnswer(reply)
			return err == nil
		}},
		"state and TTL": {[]any{one, one}, func(reply []any) bool {
			_, err := new(conversation).stateAndTTL(reply, nil)
			return err == nil
		}},
		"entry": {[]any{"value", one, one}, func(reply []any) bool {
			_, ok := entryOf("name", reply)
			return ok
		}},
		"record": {[]any{one, "owner", one, one, "1", one, "first", one, one, "second", one, one}, func(reply []any) bool {
			_, ok := recordOf(reply)
			return ok
		}},
		"registrations": {[]any{one, "name", "first", "second"}, func(reply []any) bool {
			_, ok := registrationsOf(reply)
			return ok
		}},
	}
	for name, parser := range parsers {
		if !parser.accepts(parser.reply) {
			t.Errorf("%s: %#v is rejected, want it accepted", name, parser.reply)
		}
		for i, element := range parser.reply {
			reply := slices.Clone(parser.reply)
			reply[i] = one
			if element == one {
				reply[i] = "1"
			}
			if parser.accepts(reply) {
				t.Errorf("%s: %#v is accepted, want it rejected", name, reply)
			}
		}
	}
}
