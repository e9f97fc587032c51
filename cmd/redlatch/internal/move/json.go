package move

import "github.com/redlatch/redlatch/cmd/redlatch/internal/status"

// A Summary is the form of a [Result] in JSON.
type Summary struct {
	Servers  []string `json:"servers"`  // the names of the previous servers
	Complete bool     `json:"complete"` // whether enough servers have answered; if not, locks can be missing
	Locks    []Lock   `json:"locks"`
	Wait     int64    `json:"wait_ms"`
}

// A Lock is a lock with an exposed holder. Its fields have the same meaning as those of a [status.Lock].
type Lock struct {
	Name       string `json:"name"`
	NameBase64 []byte `json:"name_base64,omitempty"`
	TTL        int64  `json:"left_ms"`
}

// Summary returns the form of r in JSON.
func (r Result) Summary() *Summary {
	s := &Summary{Servers: r.previous.Names(), Complete: r.complete(), Locks: []Lock{}, Wait: r.wait().Milliseconds()}
	for _, l := range r.locks {
		name, raw := status.NameForJSON(l.name)
		s.Locks = append(s.Locks, Lock{Name: name, NameBase64: raw, TTL: l.left.Milliseconds()})
	}
	return s
}
