package scripts

import (
	"testing"

	"github.com/redlatch/redlatch/pool"
)

// The driver for go-redis withdraws a script from a shared pipeline by sending an empty value for the lock.
func TestEmptyValueChangesNothing(t *testing.T) {
	for name, args := range map[string][]any{
		"acquire":  {int64(1), "k", "", "1000"},
		"wait":     {int64(2), "k", "k:redlatch:{k}:queue", "", "1000", "inbox", "0", "89700", "queue"},
		"extend":   {int64(1), "k", "", "1"},
		"release":  {int64(1), "k", ""},
		"handover": {int64(2), "k", "k:redlatch:{k}:queue", "", "hand", "", ""},
		"retain":   {int64(2), "k", "k:redlatch:{k}:queue", "", "kept", "1000"},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				command := append([]any{"EVAL", pool.Scripts()[name].Text}, args...)
				w.node.Commander().Do(w.Context(), 0, command...)
				w.wantsKeys()
				w.wants(pool.Answer{State: pool.Yes}, request(pool.Acquire, "holder"))
				w.node.Commander().Do(w.Context(), 0, command...)
				w.wantsKeys("k = holder, 1.5s")
			})
		})
	}
}
