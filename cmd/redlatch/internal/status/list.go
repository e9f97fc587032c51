package status

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
)

// A Row is the state of one lock in a [Listing]. Its JSON fields have the same meaning as those of a [Lock].
type Row struct {
	Name       string         `json:"name"`
	NameBase64 []byte         `json:"name_base64,omitempty"`
	Verdict    survey.Verdict `json:"verdict"`
	Owner      string         `json:"owner,omitempty"`
	Holder     string         `json:"holder,omitempty"`
	Retained   bool           `json:"retained"`
	TTL        TTL            `json:"left_ms,omitempty"`
	Age
	Waiting int `json:"waiting"`
	Readers int `json:"readers,omitempty"`

	Recognized bool `json:"-"` // on some server, the value has the sign of redlatch or the form of redsync
}

// Foreign reports whether the key of r names no holder. It can be a lock of another program, or other data.
func (r Row) Foreign() bool { return r.Unnamed() && !r.Retained }

// Unnamed reports whether r is held or retained, but has neither a named holder nor readers.
func (r Row) Unnamed() bool { return r.Verdict == Held && r.Holder == "" && !r.Shared() }

// Redact removes the parts of the key's value that might be a secret.
func (r *Row) Redact() {
	switch visibility := owner.InListing(r.Owner); {
	case r.Shared():
	case r.Holder == "", visibility == owner.Hidden:
		r.Owner, r.Holder = "", ""
	case visibility == owner.TextOnly:
		r.Owner = ""
	}
}

// A Listing is the result of [List].
type Listing struct {
	Complete bool    // whether a quorum of the servers has answered; if not, there are no rows
	Rows     []Row   // sorted by name
	Errors   []error // an error or nil for each server
}

// List scans all servers for the locks that the filter selects. It reports each string key, except helper keys. It calls
// progress, from any goroutine, with the number of keys in each reply.
func List(ctx context.Context, c *servers.Configuration, filter Filter, progress func(keys int)) Listing {
	request := func(ctx context.Context, s *servers.Server, timeout time.Duration) (survey.Scan, error) {
		return Scan(ctx, s, timeout, filter.prefix, progress)
	}
	rule := c.Rule()
	scans := servers.AskInSteps(ctx, c, request, func(scans []servers.Reply[survey.Scan]) bool { return survey.Settled(rule, scans) })
	l := Listing{Complete: survey.Scanned(rule, scans)}
	for _, s := range scans {
		l.Errors = append(l.Errors, s.Err)
	}
	if !l.Complete {
		return l
	}
	now := time.Now()
	for name, lock := range survey.Locks(rule, scans) {
		if !filter.match(name) {
			continue
		}
		var tokens []int64
		recognized := false
		for _, s := range scans {
			value := s.Value[name].Value
			recognized = recognized || hasSign(value) || owner.IsRedsync(value)
			if value == lock.Value {
				tokens = append(tokens, protocol.Token(s.Value, name))
			}
		}
		l.Rows = append(l.Rows, Row{
			Name: name, Verdict: lock.Verdict, Owner: lock.Value, Holder: holderOf(lock), Retained: isRetained(lock.Value),
			TTL: ttlOf(lock.TTL), Age: ageOf(lock, tokens, now), Waiting: lock.Waiting, Readers: lock.Readers, Recognized: recognized,
		})
	}
	slices.SortFunc(l.Rows, func(a, b Row) int { return strings.Compare(a.Name, b.Name) })
	return l
}

// Scan returns the string keys of one server that begin with prefix. The timeout applies to each reply. For progress,
// see [List].
func Scan(ctx context.Context, s *servers.Server, timeout time.Duration, prefix string, progress func(keys int)) (survey.Scan, error) {
	return scan(ctx, s, timeout, prefix, func(page []protocol.Entry) []protocol.Entry {
		progress(len(page))
		return page
	})
}

// ScanSigned is like Scan, but returns only the keys whose values come from redlatch.
func ScanSigned(ctx context.Context, s *servers.Server, timeout time.Duration, prefix string) (survey.Scan, error) {
	return scan(ctx, s, timeout, prefix, func(page []protocol.Entry) []protocol.Entry {
		return slices.DeleteFunc(page, func(e protocol.Entry) bool { return !hasSign(e.Value) })
	})
}

// scan returns the entries that the function choose selects from each reply. Any goroutine can call that function.
func scan(ctx context.Context, s *servers.Server, timeout time.Duration, prefix string, choose func([]protocol.Entry) []protocol.Entry) (survey.Scan, error) {
	var mu sync.Mutex
	entries := make(survey.Scan)
	silent := s.PingMasters(ctx)
	req := protocol.Request{Op: protocol.Check, Name: prefix, Value: "scan", Timeout: timeout}
	err := s.Pool.(protocol.Reader).Scan(ctx, req, func(page []protocol.Entry) {
		chosen := choose(page)
		mu.Lock()
		defer mu.Unlock()
		for _, e := range chosen {
			entries[e.Name] = e
		}
	})
	if err != nil {
		return nil, blame(strings.Join(silent(), ", "), err)
	}
	return entries, nil
}
