package compat

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

// A situation is a call of the command on servers in a certain state.
type situation struct {
	state  state
	line   string
	status int
}

// A state describes the servers of a situation.
type state struct {
	name    string
	servers int
	later   bool                  // 0.1.0 lacks this state, or conflicts with 0.2.0 in it
	since   string                // the first release with the subcommand or the behaviour; optional
	before  func(*site, version)  // optional
	during  func(*site, *process) // optional
}

var (
	free     = state{name: "free", servers: 1}
	young    = state{name: "young", servers: 1, later: true} // 0.1.0 only warns while the guard refuses all locks
	held     = state{name: "held", servers: 1, before: func(s *site, v version) { s.hold(v) }}
	queued   = state{name: "queued", servers: 1, before: func(s *site, v version) { s.hold(v); s.enqueue(v) }}
	dead     = state{name: "dead", servers: 1, before: func(s *site, _ version) { s.failLast() }}
	degraded = state{name: "degraded", servers: 3, before: func(s *site, v version) { s.failLast(); s.hold(v) }}
	denied   = state{name: "denied", servers: 1, before: func(s *site, _ version) { s.restrict("-zadd") }}
	moving   = state{name: "moving", servers: 3, before: (*site).register}
	conflict = state{name: "conflict", servers: 3, before: func(s *site, v version) {
		s.register(v)
		s.addresses = s.addresses[:1]
	}}
	retained = state{name: "retained", servers: 1, later: true, before: func(s *site, v version) {
		s.redlatch(v, "run --min-hold 300 job true").succeed()
	}}
	various = state{name: "various", servers: 1, since: "0.3.0", before: func(s *site, v version) {
		s.hold(v)
		s.text(s.nodes[0], "MSET", "bad\xff", "script", "pool:redlatch:{pool}:permit:1", "script")
	}}
	delayed = state{name: "delayed", servers: 1, since: "0.4.0", before: func(s *site, v version) {
		s.redlatch(v, "run --start-delay 3600 job true")
		s.until("a holder", func() bool { return len(s.list(s.nodes[0], "KEYS", "job")) > 0 })
	}}
	read = state{name: "read", servers: 1, since: "0.4.0", before: func(s *site, v version) {
		s.redlatch(v, "run --shared job -c echo; cat").receive()
		s.redlatch(v, "run job true")
		s.awaitListeners(1)
		s.redlatch(v, "run --shared job true")
		s.awaitListeners(2)
	}}
	cluster = state{name: "cluster", since: "0.4.0", before: func(s *site, _ version) {
		s.addresses = []string{s.group.Cluster(s.T, 1)[0].Addr()}
	}}
	blind   = state{name: "blind", servers: 1, since: "0.3.0", before: func(s *site, _ version) { s.restrict("-scan") }}
	endless = state{name: "endless", servers: 1, before: overwrite}
	partial = state{name: "partial", servers: 2, before: overwrite} // up to 0.7.0, the verdict was wrongly "undecided"
	split   = state{name: "split", servers: 2, before: func(s *site, v version) {
		overwrite(s, v)
		s.text(s.nodes[1], "SET", "job", "rival")
	}}
	stranded = state{name: "stranded", servers: 3, since: "0.8.0", before: func(s *site, _ version) {
		s.text(s.nodes[0], "SET", "job\xff", "script", "EX", 300)
	}}
	lost    = state{name: "lost", servers: 1, during: func(s *site, p *process) { p.receive(); overwrite(s, today) }}
	stopped = state{name: "stopped", servers: 1, before: held.before, during: func(s *site, p *process) {
		s.until("a waiting client", func() bool { return len(s.queue(s.nodes[0])) > 0 })
		must(s.T, p.cmd.Process.Signal(syscall.SIGTERM))
	}}
)

// overwrite sets the key of the lock on the first server, without an expiry.
func overwrite(s *site, _ version) { s.text(s.nodes[0], "SET", "job", "script") }

var situations = []situation{
	{free, "run job -c env | grep ^REDLATCH_", 0},
	{free, "run job -c exit 7", 7},
	{free, "run job -c kill $$", 143},
	{free, "run job", 64},
	{free, "run --unknown job true", 64},
	{free, "run --expiry 1 --grace 5 job true", 64},
	{free, "run --max-hold 0.3 job cat", 124},
	{free, "run job -- /dev/null", 126},
	{free, "run job -- ./missing", 127},
	{free, "run -n --restart-guard 3600 job true", 69},
	{held, "run -n job true", 1},
	{held, "run -w 0.3 -E 9 job true", 9},
	{retained, "run -n job true", 1},
	{dead, "run -n job true", 69},
	{degraded, "run other true", 0},
	{lost, "run --expiry 3 --grace 0.1 job -c echo; cat", 75},
	{stopped, "run job true", 143},

	{free, "status", 64},
	{free, "status --json job other", 0},
	{queued, "status --json job", 0},
	{retained, "status --json job", 0},
	{split, "status --json job", 0},
	{partial, "status job", 0},
	{degraded, "status --json job", 0},
	{dead, "status --json job", 69},
	{delayed, "status --json job", 0},
	{read, "status --json job", 0},

	{various, "status --json job j* pool bad\xff", 0},
	{blind, "status --json j*", 0},

	{various, "list --json", 0},
	{read, "list --json", 0},
	{blind, "list --json", 69},

	{various, "break --json -y j*", 1},
	{held, "break job", 64},
	{free, "break --json -y job", 0},
	{queued, "break --json -y --now job", 0},
	{retained, "break --json -y job", 0},
	{endless, "break --json -y job", 1},
	{split, "break --json -y job", 1},
	{partial, "break -y job", 1},
	{dead, "break --json -y job", 69},

	{free, "check --expiry never", 64},
	{free, "check --json", 0},
	{young, "check --json --restart-guard 3600", 1},
	{denied, "check --json --strict", 1},
	{moving, "check --json", 0},
	{conflict, "check --json", 1},
	{stranded, "check --json --previous {first} j*", 1},
	{degraded, "check --json", 0},
	{dead, "check --json", 1},
	{cluster, "check --json --start-delay 38", 0},

	{free, "demo --replicas 0", 64},
}

// In each situation, today's command has the exit status of each release, and prints all that the release prints.
func TestCommand(t *testing.T) {
	needServers(t)
	versions := append(endsIfShort(releases), today)
	printed, ran := make(map[version][]string), 0
	for _, c := range situations {
		t.Run(c.state.name+" "+c.line, func(t *testing.T) {
			ran++
			wantAgreement(t, func() []string { return c.compare(t, printed) })
		})
	}
	if ran < len(situations) { // the flag -run has selected some
		return
	}
	for _, v := range versions { // today's fields are those of the next release
		for _, fields := range unprintedObjects(t, v, printed[v]) {
			t.Errorf("%s: the situations do not print all of the JSON fields %q: add a situation", v.name, fields)
		}
	}
}

// compare returns the differences between today's command and the releases, and adds their facts to printed.
func (c situation) compare(t *testing.T, printed map[version][]string) (problems []string) {
	var current []string
	forEach(t, append([]version{today}, endsIfShort(releases)...), func(t *testing.T, v version) {
		if c.state.later && v.first() {
			t.Skip("the behaviour of 0.2.0 applies")
		}
		if v.before(c.state.since) {
			t.Skip("the release lacks this behaviour")
		}
		facts, status := c.observe(t, v)
		printed[v] = append(printed[v], facts...)
		if v == today {
			current = facts
		}
		if status != c.status {
			problems = append(problems, fmt.Sprintf("%s: got the exit status %d, want %d", v.name, status, c.status))
		}
		problems = append(problems, missing(v, facts, current)...)
	})
	return problems
}

// observe runs the command of v. The facts describe the JSON objects and environment variables in its output.
func (c situation) observe(t *testing.T, v version) (facts []string, status int) {
	s := newSite(t, c.state.servers)
	if c.state.before != nil {
		c.state.before(s, v)
	}
	p := s.redlatch(v, strings.ReplaceAll(c.line, "{first}", s.addresses[0]))
	if c.state.during != nil {
		c.state.during(s, p)
	}
	lines, status := p.wait()
	for _, line := range lines {
		if strings.Contains(c.line, "--json") {
			facts = append(facts, jsonFacts(t, v, line, enumerations)...)
		} else if name, _, _ := strings.Cut(line, "="); name == "REDLATCH_VALUE" { // the value is opaque
			facts = append(facts, name)
		} else if strings.HasPrefix(name, "REDLATCH_") {
			facts = append(facts, withoutTimes(line))
		}
	}
	return facts, status
}

// missing returns a message for each fact of a release that is not among the current facts.
func missing(release version, facts, current []string) (problems []string) {
	for _, fact := range without(facts, current) {
		if release.first() && strings.HasPrefix(fact, "/nodes[]/guard/why") {
			continue // even without --restart-guard, 0.1.0 explains that the server has only just started
		}
		problems = append(problems, fmt.Sprintf("today's output lacks this part of %s: %s", release.name, fact))
	}
	return problems
}

// wantAgreement fails the test if a comparison finds problems several times in a row. On a busy machine, one of the
// command's own timeouts can change a single result.
func wantAgreement(t *testing.T, compare func() []string) {
	t.Helper()
	var problems []string
	for range 3 {
		if problems = compare(); len(problems) == 0 {
			return
		}
	}
	t.Error(strings.Join(problems, "\n"))
}
