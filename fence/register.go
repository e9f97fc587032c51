package fence

import "sync"

// A Register protects data in this process. It stores the greatest fencing token that a holder has used. The zero value
// is ready to use. A Register is safe for concurrent use.
type Register struct {
	mu      sync.Mutex
	highest uint64 // guarded by mu
}

// Do calls the given function and returns its error. If a greater fencing token was used before, Do instead returns an
// error that matches [ErrStale]. While the function runs, all other calls wait. Do stores the token even if the
// function fails.
func (r *Register) Do(fence uint64, write func() error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case fence == 0:
		return ErrNone
	case fence < r.highest:
		return &StaleError{fence, r.highest}
	}
	r.highest = fence
	return write()
}

// Check rejects the given fencing token if it is lower than a token that was used before. After this call, lower
// tokens are rejected. A successful Check does not make a separate write safe, because another client can acquire
// the lock between the two calls.
func (r *Register) Check(fence uint64) error {
	return r.Do(fence, func() error { return nil })
}

// Highest returns the greatest fencing token that was used, or 0 if no token was used.
func (r *Register) Highest() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.highest
}
