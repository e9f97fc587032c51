package protocol

import (
	"context"
	"errors"
	"testing"
	"time"
)

// replies is a Commander that returns the given replies in order, and then fails.
type replies [][]any

var errNoMoreReplies = errors.New("no more replies")

func (*replies) Idle() int { return 0 }

func (r *replies) Do(context.Context, time.Duration, ...any) (any, bool, error) {
	if len(*r) == 0 {
		return nil, false, errNoMoreReplies
	}
	reply := (*r)[0]
	*r = (*r)[1:]
	return reply, false, nil
}

// Read and Scan accept exactly the replies whose fields have the right types. Each byte of the input is one field.
func FuzzEntries(f *testing.F) {
	for _, seed := range []string{"", "s", "sii", "sin", "sssii", "sssiissii", "sisii", "isii"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, shape string) {
		reply, page := []any{}, "s"
		for _, b := range []byte(shape) {
			reply = append(reply, map[byte]any{'s': "0", 'i': int64(5)}[b])
		}
		want := Entry{Name: "0", Held: true, Value: "0", TTL: 5 * time.Millisecond, Waiting: 5}
		got, err := NewRedis(&replies{reply}).Read(t.Context(), Request{Name: "0"})
		if (err == nil) != (shape == "" || shape == "sii") || shape == "sii" && got != want {
			t.Errorf("Read: got %+v and %v", got, err)
		}
		err = NewRedis(&replies{{"redlatch-sample", int64(0)}, reply}).Scan(t.Context(), Request{}, func(entries []Entry) {
			for _, e := range entries {
				if page += "ssii"; e != want {
					t.Errorf("Scan: got %+v, want %+v", e, want)
				}
			}
		})
		if (err == nil) != (shape == page) {
			t.Errorf("Scan: got %v after the fields %q", err, page)
		}
	})
}
