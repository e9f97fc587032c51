package servers

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/alicebob/miniredis/v2"
	miniserver "github.com/alicebob/miniredis/v2/server"
)

// placesOfPasswords are lists of servers. PW stands for a password that is not percent-encoded.
var placesOfPasswords = []string{
	"redis://:PW@a:1", "rediss://u:PW@a/2", "redis://PW@a:1/x", "a:1,valkey://u:PW@b:1,c:1", "unix://u:PW@/s", "u:PW@a:1", "ftp://u:PW@a",
	`"redis://u:PW@a:1"`, "redis:/u:PW@a:1", "redis://u:PW@a:1,redis://u:PW@a:1", "redis://u:PW@a?pool_size=1&x=y",
	"redis://a?password=PW", "redis://a?PASSWORD=PW&db=1", "redis://a?auth=PW", "redis://a?pw=PW", "unix:///s?password=PW,b:1",
	"redis://s?master_name=m&sentinel_password=PW", "redis://u:PW@s?sentinel_password=PW&master_name=m&addr=t:1",
	"a:1,password=PW,ssl=False", "a:1;password=PW", "a:1?password=PW", "a:1 -a PW", "redis://a:1,password=PW", "redis://a/0&password=PW",
	"unix:///s;password=PW", "redis://s?master_name=m?password=PW", "redis://a#password=PW", "redis://a?read_timeout=1,password=PW",
	"redis://a?read_timeout=1?password=PW", "redis://a?pool_fifo=1?password=PW", "redis://a?identity_suffix=s?password=PW",
}

// mark occurs in each part of a password, wherever the password is split.
const mark = "zq7k"

// readsAsSetting matches a password with a separator and a whole further server or parameter after it. No parser can tell
// that from a list that is meant that way.
var readsAsSetting = regexp.MustCompile(`(?s)[,\s].*://|[,\s][^@]*:\d|[?&](addr|master_name|client_name|\w*username|tls_server_name)=`)

// checkHidden checks that no part of the password appears in an error, a warning, a name or the list for a child process.
func checkHidden(t *testing.T, place string, separators ...string) {
	t.Helper()
	password := mark + strings.Join(separators, mark) + mark
	if readsAsSetting.MatchString(password) {
		return
	}
	list := strings.ReplaceAll(place, "PW", password)
	for _, onCommandLine := range []bool{false, true} {
		output := []string{WithoutPasswords(list)}
		c, err := New(list, Access{OnCommandLine: onCommandLine, Warn: func(text string) { output = append(output, text) }})
		if err == nil {
			output = append(output, c.Names()...)
			c.Close()
		}
		if place == "redis://PW@a:1/x" && err == nil { // the password is in the place of a user, which a child process needs
			output = output[1:]
		}
		if text := fmt.Sprint(output, err); strings.Contains(strings.ToLower(text), mark) {
			t.Fatalf("%q: the output contains the password: %s", list, text)
		}
	}
}

func TestNoOutputContainsPassword(t *testing.T) {
	characters := strings.Split("a1, \n\r\t/@#?&=:;%+\"'[]\\.-é\x00", "")
	characters = append(characters, "%40", "%2C", "://", "&db=", "&x=", "\xff", "\ufeff")
	random := rand.New(rand.NewPCG(1, 2))
	for _, place := range placesOfPasswords {
		for _, c := range characters {
			checkHidden(t, place, c)
		}
		const delimiters = "&=,@?#/: "
		for _, a := range delimiters {
			for _, b := range delimiters {
				checkHidden(t, place, string(a), string(b))
			}
		}
		for range 200 {
			separators := make([]string, 1+random.IntN(3))
			for i := range separators {
				for range random.IntN(3) {
					separators[i] += characters[random.IntN(len(characters))]
				}
			}
			checkHidden(t, place, separators...)
		}
	}
}

// FuzzAddress checks that passwords stay hidden, and that any valid list names the same servers without its passwords.
func FuzzAddress(f *testing.F) {
	for i, place := range placesOfPasswords {
		f.Add(uint8(i), place, ",")
	}
	f.Fuzz(func(t *testing.T, place uint8, a, b string) {
		checkHidden(t, placesOfPasswords[int(place)%len(placesOfPasswords)], a, b)
		c, err := New(a, Access{})
		if err != nil {
			return
		}
		defer c.Close()
		stripped, err := New(WithoutPasswords(a), Access{OnCommandLine: true})
		if err != nil {
			t.Fatalf("%q became %q: %v", a, WithoutPasswords(a), err)
		}
		defer stripped.Close()
		if got, want := fmt.Sprintf("%q", stripped.Names()), fmt.Sprintf("%q", c.Names()); got != want {
			t.Errorf("%q became %q: got %s, want %s", a, WithoutPasswords(a), got, want)
		}
	})
}

func inUTF16(order binary.AppendByteOrder, text string) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return string(encoded)
}

// save writes a temporary file, and returns its name.
func save(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// ping returns the text of the error with which the servers answer a PING, or "".
func ping(t *testing.T, list string, access Access) string {
	t.Helper()
	c, err := New(list, access)
	if err == nil {
		defer c.Close()
		err = c.Ping(t.Context())
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

// watchLogins returns a function that lists the logins that the server has received, such as "AUTH secret".
func watchLogins(server *miniredis.Miniredis) func() []string {
	var mu sync.Mutex
	var logins []string
	server.Server().SetPreHook(func(_ *miniserver.Peer, command string, args ...string) bool {
		if command == "AUTH" || command == "HELLO" && len(args) > 1 {
			mu.Lock()
			defer mu.Unlock()
			logins = append(logins, command+" "+args[len(args)-1])
		}
		return false
	})
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(logins)
	}
}

func TestPasswordAsSaved(t *testing.T) {
	for _, test := range []struct{ saved, password string }{
		{"Sésame\r\n", "Sésame"},
		{"Sésame\n\n", "Sésame"},
		{"\ufeffSésame\r\n", "Sésame"},
		{inUTF16(binary.LittleEndian, "\ufeffSésame\r\n"), "Sésame"},
		{inUTF16(binary.BigEndian, "\ufeffSésame\r\n"), "Sésame"},

		// These characters belong to the password.
		{" Sésame \n", " Sésame "},
		{"\ufeffSésame \n", "Sésame "},
		{"'Sésame'\n", "'Sésame'"},
		{"a\nb\n", "a\nb"},
		{"S\xe9same\xff\n", "S\xe9same\xff"},
		{"S\ufffdsame\n", "S\ufffdsame"},
	} {
		server := miniredis.RunT(t)
		server.RequireAuth(test.password)
		logins := watchLogins(server)
		password, err := ReadPassword(save(t, test.saved))
		if err != nil {
			t.Fatal(err)
		}
		if got := ping(t, server.Addr(), Access{Password: password, NodeTimeout: time.Minute}); got != "" {
			t.Errorf("%q: got %q, want no error", test.saved, got)
		}
		if got, want := logins(), []string{"HELLO " + test.password}; !slices.Equal(got, want) {
			t.Errorf("%q: got the logins %q, want %q", test.saved, got, want)
		}
	}
}

func TestFileThatIsNotText(t *testing.T) {
	for saved, want := range map[string]string{
		inUTF16(binary.LittleEndian, mark):                    "UTF-16 without a byte order mark",
		inUTF16(binary.BigEndian, mark):                       "UTF-16 without a byte order mark",
		"0\x82\x03\x00" + mark:                                "convert a binary certificate or key to PEM", // DER
		mark + "\x00":                                         "NUL bytes",
		"\xff\xfe\x00\x00z\x00\x00\x00":                       "NUL bytes",        // UTF-32
		inUTF16(binary.LittleEndian, "\ufeff"+mark) + "\n":    "not valid UTF-16", // echo has added a byte
		inUTF16(binary.BigEndian, "\ufeff"+mark) + "\xd8\x01": "not valid UTF-16", // half of a surrogate pair
	} {
		file := save(t, saved)
		_, err := ReadPassword(file)
		for _, got := range []string{fmt.Sprint(err), describe("a:1", Access{CA: file}), describe("a:1", Access{Certificate: file})} {
			if !strings.Contains(got, want) || strings.Contains(got, mark) {
				t.Errorf("%q: got %q, want %q without the content", saved, got, want)
			}
		}
	}
}

func TestRejectedPasswordIsSentAsItIs(t *testing.T) {
	for password, want := range map[string]string{
		"wrong":               "correct the user name",
		"Sésame ":             "has spaces",
		"\n\tSésame":          "has spaces, line breaks",
		"Sésame\u200b":        "invisible characters",
		`"Sésame"`:            "has quotes",
		" 'Sésame' ":          "has quotes",
		"“Sésame”":            "has quotes",
		"\ufeffSésame":        "byte order mark",
		"Sésame\n# a comment": "several lines",
		"S\xe9same":           "not valid UTF-8",
	} {
		server := miniredis.RunT(t)
		server.RequireAuth("Sésame")
		logins := watchLogins(server)
		got := ping(t, server.Addr(), Access{Password: password, NodeTimeout: time.Minute})
		if !strings.Contains(got, "WRONGPASS") || !strings.Contains(got, want) || strings.Contains(got, "same") {
			t.Errorf("%q: got %q, want WRONGPASS and %q, without the password", password, got, want)
		}

		// After any error reply to HELLO, go-redis assumes an old server or a proxy, and sends AUTH.
		if got, want := logins(), []string{"HELLO " + password, "AUTH " + password}; !slices.Equal(got, want) {
			t.Errorf("got the logins %q, want %q", got, want)
		}
	}
}

func TestRejectedSentinelPasswordInQuotes(t *testing.T) {
	sentinel := miniredis.RunT(t)
	sentinel.RequireAuth("Sesame")
	got := ping(t, "redis://"+sentinel.Addr()+"?master_name=m&sentinel_password='Sesame'", Access{NodeTimeout: time.Minute})
	if want := "the Sentinels reject the password (the password has quotes"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSecretInPlaceOfFile(t *testing.T) {
	for _, name := range []string{mark, "/" + mark, mark + "/" + mark, "./" + mark, strings.Repeat(mark, 2000), "-----BEGIN PRIVATE KEY-----\n" + mark} {
		_, err := ReadPassword(name)
		texts := fmt.Sprint(err, describe("a:1", Access{CA: name}), describe("a:1", Access{Certificate: save(t, ""), Key: name}))
		if strings.Contains(texts, mark) || strings.Count(texts, "use the name of a file") != 3 {
			t.Errorf("%.20q: got %s, want three errors without the name", name, texts)
		}
	}
	if got, err := ReadPassword(`"` + save(t, "p") + "\"\r"); got != "p" {
		t.Errorf("a name in quotes: got %q, %v, want the password", got, err)
	}
}
