package goredis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol"
)

func TestPipelinesOfAClusterReceiveOneKey(t *testing.T) {
	release := func(flags string) []any {
		return []any{"EVALSHA", handover.Hash, int64(2), "a", "a:redlatch:{a}:queue", "value", flags, "inbox", "next"}
	}
	wait := []any{"EVALSHA", protocol.Scripts()["wait"].Hash, int64(2), "a", "a:redlatch:{a}:queue", "value", "1000", "", "0"}
	for _, c := range []struct {
		args []any
		want string // the command in the pipeline, or "" if it bypasses the pipeline
	}{
		{set, "set name value px 1000 nx"},
		{release("hand"), "evalsha " + handover.Hash + " 1 a value hand inbox next :redlatch:{a}:queue"},
		{release("hand leave"), ""},
		{wait, ""},
	} {
		got := ""
		d := sharing(func(args []any) { got = strings.TrimSpace(fmt.Sprintln(args...)) })
		d.client.ClusterPipelines = true
		if _, _, err := d.Do(t.Context(), 0, c.args...); got != c.want || err != nil {
			t.Errorf("%v: the pipeline received %q, %v, want %q", c.args, got, err, c.want)
		}
	}
}
