package compat

import (
	"database/sql"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	_ "modernc.org/sqlite"
)

// records lists how to make a version store each kind of record.
var records = []struct {
	name    string
	servers int
	since   string // the first release with this format
	keys    string // a pattern for the keys of the records
	read    string // the arguments with which the command prints the records; optional
	write   func(*site, version)
}{
	{"guard", 1, "0.2.0", "*", "", func(s *site, v version) {
		s.text(s.nodes[0], "REPLICAOF", "NO", "ONE") // the record counts this command
		s.until("the record of the guard", func() bool {
			s.redlatch(v, "check --restart-guard 3600").finish()
			return len(s.list(s.nodes[0], "KEYS", guardKey)) > 0
		})
	}},
	{"counter", 1, "0.2.0", "*:*", "", func(s *site, v version) {
		s.redlatch(v, "run job true").succeed()
		s.redlatch(v, "run {tagged}job true").succeed()
	}},
	{"held", 1, "0.2.0", "*", "status --json job", held.before},
	{"retained", 1, "0.2.0", "*", "status --json job", retained.before},
	{"broken", 1, "0.2.0", "*", "status --json job", func(s *site, v version) {
		s.text(s.nodes[0], "SET", "job", "script", "EX", 300)
		s.redlatch(v, "break -y job")
		s.until("another value", func() bool { return s.text(s.nodes[0], "GET", "job") != "script" })
	}},
	{"listening waiter", 1, "0.2.0", "*", "status --json job", queued.before},
	{"polling waiter", 1, "0.2.0", "*", "status --json job", func(s *site, v version) {
		s.hold(v)
		s.restrict("resetchannels")
		s.redlatch(v, "run job true")
		s.until("a waiting client", func() bool { return len(s.queue(s.nodes[0])) > 0 })
	}},
	{"permits", 1, "0.3.0", "*", "", (*site).holdPermits},
	{"waiter for a permit", 1, "0.3.0", "*:permits", "", func(s *site, v version) {
		s.holdPermits(v)
		s.redlatch(v, "run --permits 2 job true")
		s.until("a client that listens", func() bool {
			members := s.list(s.nodes[0], "ZRANGE", "job:redlatch:{job}:permits", 0, -1)
			return len(members) == 1 && !strings.HasPrefix(members[0], " ")
		})
	}},
	{"registrations", 3, "0.1.0", "{redlatch}:*", "check --json", (*site).register},
	{"fence", 1, "0.1.0", "*", "", func(s *site, v version) { s.worker(v).expect("redis 42 highest", "accepted") }},
}

// Today's code stores each record in the same shape as the release. Both versions read the same from the records of
// both. Additional keys are allowed.
func TestStoredRecords(t *testing.T) {
	needServers(t)
	forEachFormat(t, func(t *testing.T, release version) {
		for _, record := range records {
			if release.before(record.since) {
				continue
			}
			t.Run(record.name, func(t *testing.T) {
				shapes := make(map[version][]string)
				forEach(t, []version{release, today}, func(t *testing.T, writer version) {
					s := newSite(t, record.servers)
					record.write(s, writer)
					shapes[writer] = s.shapes(record.keys)
					t.Log(strings.Join(shapes[writer], "\n"))
					if record.read != "" {
						s.compareReaders(release, record.read)
					}
				})
				for _, shape := range without(shapes[release], shapes[today]) {
					t.Errorf("got\n%s\nwant\n%s", strings.Join(shapes[today], "\n"), shape)
				}
			})
		}
	})
}

// compareReaders checks that today's command reports the same stored values as the command of the release.
func (s *site) compareReaders(release version, line string) {
	read := func(v version) []string {
		lines, _ := s.redlatch(v, line).finish()
		fields := []string{"verdict", "owner", "retained", "waiting", "name", "is"}
		facts := jsonFacts(s.T, v, strings.Join(lines, "\n"), fields)
		return slices.DeleteFunc(facts, func(fact string) bool { return !strings.Contains(fact, " = ") })
	}
	wantAgreement(s.T, func() []string { return missing(release, read(release), read(today)) })
}

// Package fence rejects a token if the other version has stored a greater one, after an upgrade and after a roll-back.
func TestFenceExchange(t *testing.T) {
	forEachFormat(t, func(t *testing.T, release version) {
		s := newSite(t, 1)
		old, upgraded := s.worker(release), s.worker(today)
		var tables []string
		for _, order := range [][2]*process{{old, upgraded}, {upgraded, old}} {
			place := filepath.Join(t.TempDir(), "fences") // a file for SQLite, and a key for Redis
			for _, store := range []string{"redis", "sql"} {
				order[0].expect(store+" 9 "+place, "accepted")
				order[1].expect(store+" 8 "+place, "stale 9")
				order[1].expect(store+" 10 "+place, "accepted")
				order[0].expect(store+" 9 "+place, "stale 10")
			}
			tables = append(tables, describeTable(t, place))
		}
		if tables[0] != tables[1] {
			t.Errorf("got the table %s, want %s", tables[1], tables[0])
		}
	})
}

// describeTable returns the columns and the rows of the table of package fence.
func describeTable(t *testing.T, file string) (description string) {
	db, err := sql.Open("sqlite", file)
	must(t, err)
	defer db.Close()
	must(t, db.QueryRow(`SELECT
		(SELECT json_group_array(json_array(name, type, "notnull", pk)) FROM pragma_table_info('redlatch_fences')) ||
		(SELECT json_group_array(json_array(resource, fence)) FROM redlatch_fences)`).Scan(&description))
	return description
}
