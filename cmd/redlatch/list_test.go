//go:build unix

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	miniserver "github.com/alicebob/miniredis/v2/server"

	"github.com/redlatch/redlatch/internal/owner"
)

// setLock stores a lock that expires in a minute.
func setLock(server *miniredis.Miniredis, name, value string) {
	server.Set(name, value)
	server.SetTTL(name, time.Minute)
}

// valueOf returns a value with the given owner, but without the sign.
func valueOf(text string) string { return text + "/ABCDEFGHIJKLMNOPQRSTUVQ=" }

// useIncident starts a server with several kinds of keys. The job app:report has waited for an hour, and run for two.
func useIncident(t *testing.T) *miniredis.Miniredis {
	server, now := useServer(t), time.Now()
	setLock(server, "app:report", valueOf(owner.WithTime("report-2456s/7", now.Add(-3*time.Hour))))
	server.Set("app:report:redlatch:{app:report}:fence", fmt.Sprint(now.Add(-2*time.Hour).UnixMicro(), " abc"))
	setLock(server, "app:leader", valueOf("10.0.0.1:80"))
	server.ZAdd("app:leader:redlatch:{app:leader}:queue", 1, " next")
	setLock(server, "app:done", valueOf("web-1/8")+"/retained")
	setLock(server, "app:old", oldValue)
	server.Set("app:session", "private")
	setLock(server, "other", valueOf("web-2/9"))
	return server
}

// wantMatch checks the whole output. In the pattern, only .+ and \d+ are special.
func wantMatch(t *testing.T, got, pattern string) {
	t.Helper()
	expression := strings.NewReplacer(`\.\+`, `.+`, `\\d\+`, `\d+`).Replace(regexp.QuoteMeta(pattern))
	if !regexp.MustCompile("^" + expression + "$").MatchString(got) {
		t.Errorf("got\n%s\nwant\n%s", got, pattern)
	}
}

func TestListTable(t *testing.T) {
	useIncident(t)
	for _, prefix := range []string{"app:", "app:*"} {
		wantMatch(t, outputOf(t, 0, "list", prefix), `NAME              HELD       LEFT  WAITING  HOLDER
app:done             -         1m        0  retained after the work of web-1, process 8 (ABCDEFGH...)
app:leader           -         1m        1  10.0.0.1:80 (ABCDEFGH...)
app:old              -         1m        0  web-1, process 4711 (4KSUEMWQ...)
app:report  .+2h.+1m        0  report-2456s, process 7 (ABCDEFGH...)
app:session          -    forever        0  unknown
A key with an unknown holder .+
`)
	}
	wantMatch(t, outputOf(t, 0, "list", "--values", "app:s"), "NAME.+\napp:session .+ value private\n")
	wantMatch(t, outputOf(t, 0, "list", "none"), "No held lock matches \"none\".\n")
	for column, first := range map[string]string{"name": "app:done ", "held": "app:report ", "waiting": "app:leader "} {
		if got := outputOf(t, 0, "list", "--sort", column, "*"); !strings.Contains(got, "HOLDER\n"+first) || !strings.Contains(got, "\nother ") {
			t.Errorf("--sort %s: got\n%s\nwant all locks, and %sfirst", column, got, first)
		}
	}
}

func TestListJSON(t *testing.T) {
	server := useIncident(t)
	wantMatch(t, outputOf(t, 0, "list", "--json", "app:[rs]*"), `{"name":"app:report","verdict":"held","owner":"report-2456s/7/since=.+","holder":"report-2456s/7","retained":false,"left_ms":60000,"since":".+Z","held_ms":7\d+,"waiting":0}
{"name":"app:session","verdict":"held","retained":false,"left_ms":-1,"waiting":0}
`)
	wantMatch(t, outputOf(t, 0, "list", "--json", "--values", "app:s"), `{"name":"app:session","verdict":"held","owner":"private",.+`+"\n")
	wantMatch(t, outputOf(t, 0, "list", "--json", "none"), "")
	server.Set("bad<\xff", "")
	wantMatch(t, outputOf(t, 0, "list", "--json", "bad"), `{"name":"bad<.+","name_base64":"YmFkPP8=",.+`+"\n")
}

// The name of a session is a secret, so a list without a prefix names only locks.
func TestListWithoutAPrefix(t *testing.T) {
	a, b, c := useServer(t), miniredis.RunT(t), miniredis.RunT(t)
	setLock(a, "session:Secret1", "data")
	wantMatch(t, outputOf(t, 0, "list"), "Left out 1 key that might not be a lock. To list such keys, pass their prefix, or '*'.\n")

	values := owner.NewSource("web")
	setLock(a, "session:Secret2", valueOf("web/7"))
	setLock(a, "held", values.Next())
	setLock(a, "retained", values.Retained("", 0))
	setLock(a, "theirs", "ABCDEFGHIJKLMNOPQRSTUQ==")
	setReaders(a, "web/8")
	const leftOut = "Left out 2 keys .+\n"
	wantMatch(t, outputOf(t, 0, "list"), "NAME.+\nheld .+\njob .+\nretained .+\ntheirs .+\nA key with an unknown holder .+\n"+leftOut)
	var out, errOut bytes.Buffer
	execute(t.Context(), []string{"list", "--json", "--values"}, &out, &errOut)
	wantMatch(t, out.String(), strings.Repeat(`{"name":.+}`+"\n", 4))
	wantMatch(t, errOut.String(), leftOut)

	c.SetError("ERR away") // now no key has a majority
	got := outputOf(t, 0, "list", "--redis", a.Addr()+","+b.Addr()+","+c.Addr())
	if strings.Contains(got, "Secret") || !strings.Contains(got, "\nheld ") {
		t.Errorf("got\n%s\nwant the undecided locks, and no session", got)
	}
}

// One in 64 secret tokens ends like the value of a lock.
func TestListHidesData(t *testing.T) {
	server := useServer(t)
	setLock(server, "token", valueOf("SecretSecretSecret1"))
	setLock(server, "cache", "Secret text that is long enough=/retained")
	server.Set("forever", valueOf("Secret"))
	if got := outputOf(t, 0, "list", "*") + outputOf(t, 0, "list", "--json", "*"); strings.Contains(got, "Secret") || strings.Count(got, "unknown\n") != 3 {
		t.Errorf("got\n%s\nwant three unknown holders", got)
	}
}

// A secret can have the exact form of a lock's value. Only --values and status show such a value.
func TestListHidesUnusualOwners(t *testing.T) {
	for _, value := range []string{
		valueOf("Bearer Secret1"), valueOf("user:Secret1"), valueOf("{SSHA}Secret1"), valueOf("user:Secret1") + "/retained",
		"totp:Secret/42/ABCDEFGHIJKLMNOPQRSTUVWXYZ",
	} {
		setLock(useServer(t), "key", value)
		wantMatch(t, outputOf(t, 0, "list", "k"), "NAME.+\nkey .+ unknown\nA key with an unknown holder .+ --values or redlatch status NAME .+\n")
		for args, shown := range map[string]bool{
			"list k": false, "list --json k": false, "list --values k": true, "list --values --json k": true, "status key": true, "status --json key": true,
		} {
			got := outputOf(t, 0, strings.Fields(args)...)
			if strings.Contains(got, "Secret") != shown || strings.Contains(got, "ABCDEFGH") != shown {
				t.Errorf("%s: got %q for %q, want the value to be shown: %v", args, got, value, shown)
			}
		}
	}
}

func TestListShowsSignedOwners(t *testing.T) {
	server, values := useServer(t), owner.NewSource("billing:worker-3")
	value := values.Next()
	setLock(server, "a", value)
	setLock(server, "b", values.Retained("", 0))
	setLock(server, "c", owner.NewSource("x\njob").Next())
	wantMatch(t, outputOf(t, 0, "list"), `NAME.+
a .+ 0  billing:worker-3 (.+...)
b .+ 0  retained after the work of billing:worker-3 (.+...)
c .+ 0  "x\njob" (.+...)
`)
	wantMatch(t, outputOf(t, 0, "list", "--json", "a"), `{"name":"a","verdict":"held","owner":"`+value+`","holder":"billing:worker-3",.+`+"\n")
}

// The name "api" can also be the start of a token of 20 bytes, so the rest of the value stays hidden.
func TestListShowsOnlyTheStartOfAPossibleToken(t *testing.T) {
	setLock(useServer(t), "job", valueOf("api"))
	wantMatch(t, outputOf(t, 0, "list", "j"), "NAME.+\njob .+ 0  api\n")
	wantMatch(t, outputOf(t, 0, "list", "--json", "j"), `{"name":"job","verdict":"held","holder":"api","retained":false,"left_ms":60000,"waiting":0}`+"\n")
	wantMatch(t, outputOf(t, 0, "list", "--values", "j"), "NAME.+\njob .+ 0  api (ABCDEFGH...)\n")
}

func TestStatusShowsAgeAndHolder(t *testing.T) {
	server := useIncident(t)
	wantMatch(t, outputOf(t, 0, "status", "app:report"), "app:report: held by report-2456s, process 7 (ABCDEFGH...), 1m left, acquired 2h.+ago\n")
	server.Del("app:report:redlatch:{app:report}:fence")
	wantMatch(t, outputOf(t, 0, "status", "app:report"), "app:report: .+ acquired 3h.+ago\n")
	setLock(server, "script", "worker-pod-17:4711")
	setLock(server, "redsync", "Pf/iQm3kUuOe1mYxZ5xGwA==")
	wantMatch(t, outputOf(t, 0, "status", "script", "redsync"), "script: held by worker-pod-17:4711, 1m left\nredsync: held by Pf/iQm3k..., 1m left\n")
}

// A server without the holder's key has the token of an earlier holder.
func TestAgeComesFromTheHoldersServers(t *testing.T) {
	a, b, c := useIncident(t), useIncident(t), useIncident(t)
	t.Setenv("REDLATCH_REDIS", a.Addr()+","+b.Addr()+","+c.Addr())
	value, _ := a.Get("app:report")
	setLock(b, "app:report", value)
	setLock(c, "app:report", valueOf("earlier/1"))
	c.Set("app:report:redlatch:{app:report}:fence", fmt.Sprint(time.Now().Add(-9*time.Hour).UnixMicro(), " abc"))
	for _, command := range []string{"status", "list"} {
		wantMatch(t, outputOf(t, 0, command, "--json", "app:report"), `.+"held_ms":7\d+.+`+"\n")
	}
}

func TestPatternsAreNeverJustFree(t *testing.T) {
	server := useIncident(t)
	keys := len(server.Keys())
	for _, pattern := range []string{"app:r*", "*:report", "app:repor?", "app:[p-r]eport"} {
		want := pattern + ": no lock has this exact name, but these locks match .+\n  app:report\n"
		wantMatch(t, outputOf(t, 0, "status", pattern), want)
		wantMatch(t, outputOf(t, statusFailure, "break", "--yes", "--now", pattern), want+"redlatch: nothing was released, .+\n")
		wantMatch(t, outputOf(t, 0, "status", "--json", pattern), `.+"matches":{"count":1,"names":["app:report"]}}`+"\n")
	}
	wantMatch(t, outputOf(t, 0, "status", "app:r*", "o*", "x[1]"), "app:r*: .+\n  app:report\no*: .+\n  other\nx[1]: .+ no lock matches it as a pattern\n")
	outputOf(t, 0, "break", "--yes", "x[1]")
	setLock(server, "app:*", "a name with a star")
	if outputOf(t, 0, "break", "--yes", "--now", "app:*"); server.Exists("app:*") || len(server.Keys()) != keys {
		t.Errorf("got the keys %q, want all but app:*", server.Keys())
	}
}

func TestServerAsName(t *testing.T) {
	useServer(t)
	for _, args := range []string{"list %s", "status job %s", "break --yes %s", "check %s", "help %s", "run -v %s true"} {
		for _, url := range []string{"redis://:Sesame@host:1", "rediss://host?password=Sesame"} {
			if got := outputOf(t, statusUsage, strings.Fields(fmt.Sprintf(args, url))...); strings.Contains(got, "Sesame") {
				t.Errorf("%s: got the password: %s", args, got)
			}
		}
	}
	outputOf(t, 0, "run", "redis://host:1", "true", "redis://:Sesame@host:1")
}

// After an interrupted break, the old holder might still work, so the key must not look like that of a dead holder.
func TestBreakNamesItself(t *testing.T) {
	server := useServer(t)
	setLock(server, "job", valueOf("web-1/7"))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	server.Server().SetPreHook(func(_ *miniserver.Peer, command string, _ ...string) bool {
		if command == "SET" { // the script replaces the value
			cancel()
		}
		return false
	})
	execute(ctx, []string{"break", "--yes", "job"}, io.Discard, io.Discard)
	wantMatch(t, outputOf(t, 0, "status", "job"), "job: held by redlatch break on .+\n")
}

func TestBreakEmptyValue(t *testing.T) {
	useServer(t).Set("job", "")
	wantMatch(t, outputOf(t, statusFailure, "break", "--yes", "--now", "job"), "job: held by \"\", never expires\nredlatch: the key has an empty value, .+\n")
}

func TestStatusOfPermits(t *testing.T) {
	server := useServer(t)
	setLock(server, "job:redlatch:{job}:permit:1023", valueOf("a/1"))
	wantMatch(t, outputOf(t, 0, "status", "job"), "job: permit 0 is free, but other permits are held: use redlatch list\n")
	outputOf(t, statusFailure, "break", "--yes", "job")
	setLock(server, "job", valueOf("b/2"))
	server.ZAdd("job:redlatch:{job}:permits", 1, "inbox 1024 "+valueOf("c/3"))
	wantMatch(t, outputOf(t, 0, "status", "job"), "job: held by b.+\n  1. waiting for .+: c, process 3 (ABCDEFGH...)\n")
	wantMatch(t, outputOf(t, 0, "list", "job"), "NAME.+\njob  .+ 1  b, .+\njob:redlatch:{job}:permit:1023 .+ 0  a, .+\n")
}

func TestNamesAndValuesStayOnOneLine(t *testing.T) {
	const name, forged = "x\njob", "\njob: free\n"
	for _, value := range []string{forged, valueOf(forged + "/1"), forged + valueOf("")[1:]} {
		for _, args := range [][]string{{"status", name}, {"list", "--values", "x"}, {"status", "x*"}, {"break", "--yes", "--now", name}} {
			server := useServer(t)
			setLock(server, name, value)
			server.ZAdd(name+":redlatch:{"+name+"}:queue", 1, " "+value)
			if got := outputOf(t, 0, args...); strings.Contains(got, "\njob") || !strings.Contains(got, `"x\njob"`) {
				t.Errorf("%q with the value %q: got\n%s", args, value, got)
			}
		}
	}
}

func TestLongValuesAreCut(t *testing.T) {
	t.Setenv("REDLATCH_NODE_TIMEOUT", "1m") // miniredis is slow with such values, especially on a busy machine
	long := strings.Repeat("\x01", 100_000)
	for _, value := range []string{long, valueOf(long)} {
		for _, args := range []string{"status job", "status --json job", "list --values j", "list --values --json j", "break --yes --now job", "break --yes --now --json job"} {
			server := useServer(t)
			setLock(server, "job", value)
			if !strings.HasPrefix(args, "break") { // a release would reserve the lock
				server.ZAdd("job:redlatch:{job}:queue", 1, " "+value)
			}
			got := outputOf(t, 0, strings.Fields(args)...)
			if len(got) > 40_000 || !strings.Contains(got, " bytes)") || strings.Contains(args, "--json") && !json.Valid([]byte(got)) {
				t.Errorf("%s: got %d bytes, want a short output with the length of the value: %.200s", args, len(got), got)
			}
			if server.Exists("job") == strings.HasPrefix(args, "break") {
				t.Errorf("%s: got the keys %q", args, server.Keys())
			}
		}
	}
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestFailedOutputIsAnError(t *testing.T) {
	useIncident(t)
	for _, args := range []string{"status a", "status --json a", "status --watch a", "list a", "list --json a", "break --yes a", "check", "version", "--help", "completion bash"} {
		var errOut bytes.Buffer
		got := execute(t.Context(), strings.Fields(args), fullDisk{}, &errOut)
		want := "redlatch: cannot write the output: " + syscall.ENOSPC.Error() + "\n"
		if args == "check" && execute(t.Context(), []string{args}, io.Discard, io.Discard) == got && got != 0 {
			got = statusOutput // the status of the report has priority
		}
		if got != statusOutput || !strings.HasSuffix(errOut.String(), want) {
			t.Errorf("%s: got status %d and %q, want %d and %q", args, got, &errOut, statusOutput, want)
		}
	}
}

func TestListWithoutQuorum(t *testing.T) {
	a, b, c := useIncident(t), miniredis.RunT(t), miniredis.RunT(t)
	t.Setenv("REDLATCH_REDIS", a.Addr()+","+b.Addr()+","+c.Addr())
	setLock(b, "other", valueOf("web-2/9"))
	wantMatch(t, outputOf(t, 0, "list", "*"), "NAME.+\nother .+\n")
	c.SetError("ERR away")
	wantMatch(t, outputOf(t, 0, "list", "*r"), "redlatch: warning: .+"+c.Addr()+".+away\nNAME.+\napp:leader .+ no client has a majority\nother .+ web-2, .+\n")
	b.SetError("ERR away")
	wantMatch(t, outputOf(t, statusNoQuorum, "list"), "redlatch: cannot list the locks: .+\n")
}
