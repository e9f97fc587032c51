package check

import (
	"regexp"
	"slices"
	"strings"
)

// queueCommands lists the possible entries of NodeReport.Denied in their order, apart from EVAL and EVALSHA.
var queueCommands = []string{
	"TIME", "ZADD", "PEXPIRE", "PTTL", "ZRANGE", "ZRANK", "ZREM", "ZPOPMIN", "PUBSUB|NUMSUB", "PUBLISH",
}

// denial matches the commands in the refusal of a dry run, or the command in a server's own refusal.
var denial = regexp.MustCompile(`NOPERM (?:this user may not run ([A-Z, ]+)|.* to run the '(\w+)' command)`)

// setDeprecated derives the deprecated fields of n from the results of the tests.
func (n *NodeReport) setDeprecated() {
	n.Lines, n.Listens, n.Denied = n.Queue, n.Notifications, n.deniedCommands()
	if len(n.Denied) > 0 && n.Lines.State == AbilityYes {
		n.Lines = Ability{AbilityNo, "this user may not run " + strings.Join(n.Denied, ", ")}
	}
}

// deniedCommands returns the value of n.Denied.
func (n *NodeReport) deniedCommands() []string {
	named := commandsIn(n.Notifications)
	if why := n.Notifications.Why; strings.Contains(why, "NOPERM") && strings.Contains(why, " channel") {
		named = append(named, "PUBLISH") // a channel is denied to publishers and subscribers alike
	}
	for _, t := range n.targets {
		named = slices.Concat(named, commandsIn(t.lock), commandsIn(t.queue))
	}
	if slices.Contains(named, "EVAL") || slices.Contains(named, "EVALSHA") {
		return []string{"EVAL", "EVALSHA"}
	}
	var denied []string
	for _, command := range queueCommands {
		if name, _, _ := strings.Cut(command, "|"); slices.Contains(named, name) {
			denied = append(denied, command)
		}
	}
	return denied
}

// commandsIn returns the denied commands that a.Why names, in upper case.
func commandsIn(a Ability) []string {
	match := denial.FindStringSubmatch(a.Why)
	if match == nil {
		return nil
	}
	return strings.Split(strings.ToUpper(match[1]+match[2]), ", ")
}
