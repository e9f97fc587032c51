package line

import (
	"strconv"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/proof/bubble"
)

func TestOldOverloadsAreForgotten(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var all overloads
		for i := range 10000 {
			s := Span{since: time.Now(), deadline: time.Now().Add(100 * time.Millisecond)}
			time.Sleep(s.limit())
			all.recordMiss(strconv.Itoa(i), s)
		}
		if got := len(all.byName); got > 50 {
			t.Errorf("got %d overloads, want at most twice the 23 that are not over", got)
		}
		if all.of("9990").until.IsZero() {
			t.Error("a current overload was forgotten")
		}
	})
}
