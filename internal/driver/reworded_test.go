package driver

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// Go-redis 8 and the driver for redigo pass the error of a hook on to other commands of the batch, which may have run.
func TestRewordedReplyInABatchIsNotTrusted(t *testing.T) {
	for _, text := range []string{"cache: redis: nil", "cache: NOPERM no key", "READONLY replica"} {
		synctest.Test(t, func(t *testing.T) {
			c := newBatchTest(t, &client{result: func([]any) error { return errors.New(text) }})
			c.do(t.Context(), time.Second, text, true)
			c.sentWords()
		})
	}
}
