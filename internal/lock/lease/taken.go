package lease

import "errors"

// ErrTaken is the error of the reason Taken. It tells the caller that another client has this lock, and that the work has not
// begun.
var ErrTaken = errors.New("redlatch: another client holds the lock")

// WithoutTaken returns an error that matches all that err matches, except ErrTaken. Use it for the errors of the program, which
// can be about another lock. The result is err itself unless err matches ErrTaken.
func WithoutTaken(err error) error {
	if errors.Is(err, ErrTaken) {
		return &takenElsewhere{err}
	}
	return err
}

// A takenElsewhere has no method Unwrap, through which errors.Is would find ErrTaken.
type takenElsewhere struct{ err error }

func (e *takenElsewhere) Error() string { return e.err.Error() }

func (e *takenElsewhere) Is(target error) bool { return target != ErrTaken && errors.Is(e.err, target) }

func (e *takenElsewhere) As(target any) bool { return errors.As(e.err, target) }
