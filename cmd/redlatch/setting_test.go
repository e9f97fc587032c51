package main

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/alicebob/miniredis/v2"
	"github.com/spf13/pflag"
)

// No flag or variable is dropped in silence.
func TestSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"p": "p\n", "empty": "\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const warning, local = "redlatch: warning: ", defaultServer
	for _, test := range []struct{ environment, flags, want string }{
		{"", "--redis a:1 --redis b:1,c:1", "a:1 b:1 c:1"},
		{"", "--redis a:1 --redis a:1", "a:1"},
		{"", "--from a:1 --from b:1 --to c:1 --to d:1", "a:1 b:1 c:1 d:1"},
		{"", "--redis a:1 --redis=", "one of the flags --redis is empty: use host:port, such as localhost:6379"},
		{"", "--node-timeout 1 --node-timeout 1", local},
		{"", "--node-timeout 1 --node-timeout 2", warning + "--node-timeout is repeated, and only the last value applies\n" + local},

		{"REDIS=", "", "REDLATCH_REDIS is empty: name the servers, or remove it to use " + local},
		{"REDIS=\"\"\r", "", "REDLATCH_REDIS is empty: name the servers, or remove it to use " + local},
		{"FROM= TO=", "", warning + "REDLATCH_FROM is empty, so redlatch uses " + local + ": name the servers in REDLATCH_REDIS\n" + local},
		{"REDIS=a:1", "--from= --to=", "--from is empty: name the servers, or remove it to use " + local},
		{"REDIS=", "--redis a:1", "a:1"},
		{"REDIS= FROM=a:1 TO=b:1 CACERT= PASSWORD= PASSWORD_FILE= NODE_TIMEOUT=", "", "a:1 b:1"},
		{"REDIS=a", "", `REDLATCH_REDIS: invalid server "a": use host:port, such as localhost:6379`},
		{"NODE_TIMEOUT='2'\r", "", local},

		{"PASSWORD=p PASSWORD_FILE=p", "", local},
		{"PASSWORD=q", "--password-file p", local},
		{"PASSWORD=q PASSWORD_FILE=p", "", warning + "REDLATCH_PASSWORD_FILE is ignored, because REDLATCH_PASSWORD is set: unset one of them\n" + local},
		{"PASSWORD_FILE=empty", "", warning + "the file of REDLATCH_PASSWORD_FILE is empty: write the password to it\n" + local},

		{"REDSI=a:1", "", warning + "REDLATCH_REDSI is ignored: use REDLATCH_REDIS\n" + local},
		{"REDIS_URL=a:1", "", warning + "REDLATCH_REDIS_URL is ignored: use REDLATCH_REDIS\n" + local},
		{"PASWORD=p", "", warning + "REDLATCH_PASWORD is ignored: use REDLATCH_PASSWORD\n" + local},
		{"TLS_CA=p", "", warning + "REDLATCH_TLS_CA is ignored: use REDLATCH_CACERT\n" + local},
		{"DB=1", "", warning + "REDLATCH_DB is ignored: use a URL in REDLATCH_REDIS\n" + local},
		{"EXPIRY=9", "", warning + "REDLATCH_EXPIRY is ignored: use the flag --expiry\n" + local},
		{"EXPIRY=9 HOST=a", "--expiry 9 --redis a:1", "a:1"},
		{"NAME=n FENCE=1 VALUE=v UNTIL=1 PERMIT=0 VERSION=1", "", local},
		{"PORT=tcp://a:1 SERVICE_HOST=a PORT_1_TCP_ADDR=a REDIS_PORT=tcp://a:1 REDIS_SERVICE_HOST=a", "", local},
	} {
		t.Run(test.environment+" "+test.flags, func(t *testing.T) {
			for entry := range strings.SplitSeq(test.environment, " ") {
				name, value, _ := strings.Cut(entry, "=")
				t.Setenv("REDLATCH_"+name, value)
			}
			var c connection
			var got strings.Builder
			flags := pflag.NewFlagSet("", pflag.ContinueOnError)
			flags.SetOutput(&got)
			flags.String("expiry", "", "")
			c.add(flags)
			if err := flags.Parse(strings.Fields(test.flags)); err != nil {
				t.Fatal(err)
			}
			if opened, err := c.open(); err != nil {
				got.WriteString(err.Error())
			} else {
				got.WriteString(strings.Join(opened.Names(), " "))
				opened.Close()
			}
			if got.String() != test.want {
				t.Errorf("got %q, want %q", got.String(), test.want)
			}
		})
	}
}

func TestWarningsGoToStderr(t *testing.T) {
	var out, errOut bytes.Buffer
	server := miniredis.RunT(t)
	status := execute(t.Context(), []string{"status", "--node-timeout=60", "--redis", "redis://" + server.Addr() + "?pool_size=1", "job"}, &out, &errOut)
	if status != 0 || out.String() != "job: free\n" || !strings.Contains(errOut.String(), "pool_size is ignored") {
		t.Errorf("got the status %d, %q and %q, want a free lock and a warning", status, &out, &errOut)
	}
}

func TestArgumentErrorsContainNoPassword(t *testing.T) {
	const url = "redis://:Sesame@a:1"
	t.Setenv("REDLATCH_REDIS", miniredis.RunT(t).Addr())
	for _, args := range [][]string{
		{"status", "-aSesame", "job"}, {"status", "-p=Sesame", "job"}, {"status", "--password=Sesame", "job"}, {"status", "--password Sesame", "job"},
		{"status", "-redis=" + url, "job"}, {"status", "--redis " + url, "job"}, {"status", "---password=Sesame", "job"},
		{"status", "--json=" + url, "job"}, {"status", "--node-timeout", url, "job"}, {"status", "--password-file", "Sesame", "job"},
		{"status", "--redis", "redis://a?password=Sesame", "job"}, {"status", "--redis", "a:1", "--redis", "password=Sesame", "job"},
		{"run", "job", "-aSesame", "true"}, {"run", "-w", url, "job", "true"}, {"run", "-w" + url, "job", "true"}, {"run", url},
		{url, "status"}, {"demo", url}, {"version", url},
	} {
		var out bytes.Buffer
		if status := execute(t.Context(), args, &out, &out); status != statusUsage || strings.Contains(out.String(), "Sesame") {
			t.Errorf("%q: got the status %d and %q, want %d and no password", args, status, &out, statusUsage)
		}
	}
}
