package scripts

import (
	"testing"

	"github.com/redlatch/redlatch/pool"
)

// In the shared pipelines of a Redis Cluster, the driver for go-redis sends a release with a single key.
func TestHandOverWithOneKey(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		w.wants(acquired, waits("holder", ""))
		w.join(waits("a", "in"))
		for _, step := range [][]string{{"holder", "k = a, 300ms"}, {"a"}} {
			reply, _, err := w.node.Commander().Do(w.Context(), 0, "EVAL", pool.Scripts()["handover"].Text, int64(1), "k", step[0], "hand", "", "", queueKey[1:])
			if reply != int64(1) || err != nil {
				t.Errorf("release by %s: got %v, %v, want 1", step[0], reply, err)
			}
			w.wantsKeys(step[1:]...)
		}
		in.wants("a")
	})
}

// The driver for go-redis withdraws a script from a shared pipeline by sending this value for the lock.
const withdrawn = "redlatch:withdrawn"

func TestWithdrawnScriptChangesNothing(t *testing.T) {
	for name, args := range map[string][]any{
		"acquire":  {int64(1), "k", withdrawn, "1000"},
		"wait":     {int64(2), "k", "k:redlatch:{k}:queue", withdrawn, "1000", "inbox", "0", "89700", "queue"},
		"extend":   {int64(1), "k", withdrawn, "1"},
		"release":  {int64(1), "k", withdrawn},
		"handover": {int64(2), "k", "k:redlatch:{k}:queue", withdrawn, "hand", "", ""},
		"retain":   {int64(2), "k", "k:redlatch:{k}:queue", withdrawn, "kept", "1000"},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				command := append([]any{"EVAL", pool.Scripts()[name].Text}, args...)
				w.node.Commander().Do(w.Context(), 0, command...)
				w.wantsKeys()
				w.wants(pool.Answer{State: pool.Yes}, request(pool.Acquire, "holder"))
				w.node.Commander().Do(w.Context(), 0, command...)
				w.wantsKeys("k = holder, 1.5s")
				w.node.Commander().Do(w.Context(), 0, "SET", "k", "", "PX", "1000") // the key of another program
				w.node.Commander().Do(w.Context(), 0, command...)
				w.wantsKeys("k = , 1s")
			})
		})
	}
}
