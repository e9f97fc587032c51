package external

import (
	"errors"
	"io"
	"testing"

	"github.com/redlatch/redlatch/pool"
)

// clientError imitates the error that rueidis returns for a server's error reply.
type clientError string

func (e clientError) Error() string    { return string(e) }
func (e clientError) IsNoScript() bool { return false }

func TestErrorReplies(t *testing.T) {
	for err, want := range map[error]string{
		clientError("unknown command 'EVALSHA'"): "ERR unknown command 'EVALSHA'",
		clientError("NOPERM no permissions"):     "NOPERM no permissions",
		errors.New("CROSSSLOT Keys"):             "CROSSSLOT Keys",
		io.EOF:                                   "",
	} {
		refusal := (*pool.ServerError)(nil)
		if errors.As(refusalOf(err), &refusal) != (want != "") || refusal != nil && refusal.Message != want {
			t.Errorf("%v: got %v, want %q", err, refusalOf(err), want)
		}
	}
}
