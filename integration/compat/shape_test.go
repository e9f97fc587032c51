package compat

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

// shapes describes the records of the first server whose keys match a pattern. A shape contains the key, its type,
// whether it expires, and its value or one member. Placeholders name the meaning of the parts that vary between runs:
//
//	{redlatch}:guard string expires=false "<run_id> <master_replid> 1 <time in 1ms>"
func (s *site) shapes(pattern string) (shapes []string) {
	node := s.nodes[0]
	for _, key := range s.list(node, "KEYS", pattern) {
		ttl, err := redis.Int64(node.Do("PTTL", key))
		must(s.T, err)
		kind := s.text(node, "TYPE", key)
		add := func(value string) {
			shapes = append(shapes, fmt.Sprintf("%s %s expires=%t %q", key, kind, ttl >= 0, s.generalize(value)))
		}
		switch kind {
		case "string":
			add(s.text(node, "GET", key))
		case "zset":
			for pair := range slices.Chunk(s.list(node, "ZRANGE", key, 0, -1, "WITHSCORES"), 2) {
				add(pair[0] + ", score " + strings.TrimSuffix(pair[1], ".5")) // a poller that has waited long has a deadline
			}
		default:
			s.Fatalf("%s has the type %s: add this type to the method shapes", key, kind)
		}
	}
	if len(shapes) == 0 {
		s.Fatalf("got no key, want %s", pattern)
	}
	return shapes
}

// generalize replaces the varying parts of a value by placeholders.
func (s *site) generalize(value string) string {
	info, err := s.nodes[0].Info("default")
	must(s.T, err)
	host, err := os.Hostname()
	must(s.T, err)
	value = strings.NewReplacer(info["run_id"], "<run_id>", info["master_replid"], "<master_replid>").Replace(value)
	return withoutTimes(withoutIdentities(value, host))
}

// withoutIdentities replaces the owner and the random parts of a value by placeholders.
func withoutIdentities(value, host string) string {
	// A random part can contain a short host name and a slash, so an owner must not follow a character of base64.
	const boundary = `(^|[^A-Za-z0-9+/])`
	for _, part := range []struct{ pattern, placeholder string }{
		// The owner is any text for the release. The command adds a word, a delay or a time to it, and keeps the process ID last.
		{boundary + `(redlatch break on )?` + regexp.QuoteMeta(host) + `/\d+(/\w+=[^/]+/\d+)*`, "$1<host>/<pid>"},
		{`[A-Za-z0-9+/]{23}=`, "<random>"},
		{`\b[A-Z2-7]{26}\b`, "<inbox>"},
		{`\b[a-z2-7]{12}\b`, "<node>"},
	} {
		value = regexp.MustCompile(part.pattern).ReplaceAllString(value, part.placeholder)
	}
	return value
}

func TestShapeOfARandomPartWithTheHostName(t *testing.T) {
	for _, random := range []string{"HeH5vm/1X5yUjh7mBHdxrNk=", "vm/1HeH5X5yUjh7mBHdxrNk=", "He+vm/12X5yUjh7mBHdxrNk="} {
		got := withoutIdentities("vm/42/"+random+"/retained", "vm")
		if want := "<host>/<pid>/<random>/retained"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// withoutTimes replaces each number that is a Unix time near the present by a placeholder with the unit of that time.
func withoutTimes(text string) string {
	return regexp.MustCompile(`\d+`).ReplaceAllStringFunc(text, func(digits string) string {
		n, _ := strconv.ParseInt(digits, 10, 64)
		for _, unit := range []time.Duration{time.Second, time.Millisecond, time.Microsecond} {
			if now, day := time.Now().UnixNano()/int64(unit), int64(24*time.Hour/unit); now-day < n && n < now+day {
				return fmt.Sprintf("<time in %v>", unit)
			}
		}
		return digits
	})
}
