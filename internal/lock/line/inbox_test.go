package line

import "testing"

// A new request must clear the signal of earlier notifications. A stale signal would end the wait for a distant node, and the
// holder would miss the key of that node.
func TestRequestClearsTheNewsOfItsInbox(t *testing.T) {
	nodes := testNodes(3)
	in := inbox{nodes: nodes, subscriptions: &subscriptions{nodes: nodes, closed: true}}
	in.listen(t.Context(), "value")
	in.notify(notice{nodes: 1})
	if got := len(in.news); got != 1 {
		t.Fatalf("after a notification: got %d signals, want 1", got)
	}
	if got := len(in.takeNotices()); got != 1 {
		t.Errorf("got %d notices, want 1", got)
	}
	if got := len(in.news); got != 0 {
		t.Errorf("before the request: got %d signals, want none", got)
	}
}
