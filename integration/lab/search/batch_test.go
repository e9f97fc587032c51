package search

import (
	"fmt"
	"time"
)

// batchGap is the time between two calls of a batch, so that the later calls meet the unanswered requests of the earlier ones.
const batchGap = 2 * time.Millisecond

// startBatch starts the holders of the batch, and plans the death of the last server. If the first server stalls, the batch
// begins with that stall. The holders continue after the run is over, until their first keys have expired.
func (w *worker) startBatch() {
	start := time.Until(w.fleet[0].stallStart)
	for i := range w.batch {
		q := w.newRequest(fmt.Sprint(prefix, "item:", i), scale(w.expiry, 1.2), nil)
		q.renewed = true
		q.cancelsEarly = w.context != "background" // the work outlasts every caller
		w.after(start+time.Duration(i)*batchGap, q.serve)
	}
	if w.death > 0 {
		w.after(start+w.death, w.fleet[w.servers-1].die)
	}
}
