package check

import (
	"errors"
	"strings"
	"testing"
)

func TestDeprecatedFields(t *testing.T) {
	const dryRun, server = "NOPERM this user may not run ", "NOPERM User app has no permissions to run the "
	result := func(refusal string) Ability {
		if refusal == "" {
			return new(checker).ability(nil)
		}
		return new(checker).ability(errors.New(refusal))
	}
	for _, test := range []struct {
		lock, queue, notifications string // the refusals
		denied                     string
		lines                      AbilityState
	}{
		{lines: AbilityYes},
		{queue: dryRun + "PTTL, TIME, PUBSUB", denied: "TIME PTTL PUBSUB|NUMSUB", lines: AbilityNo},
		{queue: "NOPERM No permissions to access a key", lines: AbilityNo},
		{lock: "not every name (" + dryRun + "GET, PEXPIRE); name the locks", denied: "PEXPIRE", lines: AbilityNo},
		{lock: server + "'evalsha' command", denied: "EVAL EVALSHA", lines: AbilityNo},
		{notifications: server + "'publish' command", denied: "PUBLISH", lines: AbilityNo},
		{notifications: "NOPERM No permissions to access a channel", denied: "PUBLISH", lines: AbilityNo},
		{notifications: server + "'subscribe' command", lines: AbilityYes},
	} {
		target := targetReport{lock: result(test.lock), queue: result(test.queue)}
		n := NodeReport{Notifications: result(test.notifications), targets: []targetReport{target, target}}
		n.summarize()
		n.setDeprecated()
		if strings.Join(n.Denied, " ") != test.denied || n.Lines.State != test.lines || n.Listens != n.Notifications {
			t.Errorf("got Denied %q, Lines %v and Listens %v, want %+v", n.Denied, n.Lines, n.Listens, test)
		}
	}
}
