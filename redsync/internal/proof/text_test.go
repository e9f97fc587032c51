package proof_test

import (
	"errors"
	"testing"

	"github.com/redlatch/redlatch/internal/proof/texts"
	"github.com/redlatch/redlatch/redsync"
)

// A printable reply has the same message as in redsync. Any other reply is escaped and cut.
func TestRedisErrorKeepsText(t *testing.T) {
	for _, text := range texts.Sample(100, 1<<20) {
		reply := "ERR " + text + " "
		got := redsync.RedisError{Node: 1, Err: errors.New(reply)}.Error()
		if !texts.IsLine(got) || texts.IsLine(reply) && got != "node #1: "+reply {
			t.Errorf("%.100q: got %.100q", reply, got)
		}
	}
}
