package owner

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/proof/slow"
)

// beforeTokens are the texts that precede base64 in stored secrets.
var beforeTokens = []string{
	"", "Bearer ", "Basic ", "user:", "user:42:", "alice@example.com:", "sess_", "sha256-", "v1", "v1.", "session/", "user/42/",
	"token=", "{SHA}", "{SSHA}", "pbkdf2_sha256$600000$c2FsdHNhbHQ$", "pbkdf2:sha256:1000:", "scrypt$16384$8$1$salt$",
	"$argon2id$v=19$m=65536,t=3,p=4$c2FsdHNhbHQ$", "s:1f0c2a.", "9f86d081884c7d659a2feaa0c55ad015.", "dXNlcj00Mg==|1767225600|",
	"0b8e6f1a-52c4-4d7e-9a31-7c5d2e8f4b60.", `{"user":42,"token":"`, "https://example.com/reset/", "https://example.com/?sig=",
}

// lookalike returns a token of the given size in base64 whose end has the form of a value. One in 64 tokens is such a
// lookalike, if the size leaves the remainder 2 when divided by 3.
func lookalike(random *rand.ChaCha8, size int) string {
	secret := make([]byte, size)
	random.Read(secret)
	token := base64.StdEncoding.EncodeToString(secret)
	at := len(token) - encoded
	return token[:at-1] + "/" + token[at:]
}

// unsigned returns a value as releases up to 0.4.0 write it.
func unsigned(text string) string { return text + "/Pf2iQm3kUuOe1mYxZ5xGwA4=" }

// Each lookalike stands for 64 tokens. To measure the rates, raise samples and use -v.
func TestListingHidesSecrets(t *testing.T) {
	slow.SkipIfShort(t)
	const samples = 200
	random := rand.NewChaCha8([32]byte{1})
	for _, limit := range []struct {
		size        int
		text, value float64 // the greatest share of the tokens whose start, or whose whole value, is shown
	}{
		{20, 1e-3, 2e-4}, {23, 1e-4, 5e-5}, {26, 2e-5, 1e-5}, {29, 5e-6, 5e-6},
		{32, 0, 0}, {35, 0, 0}, {44, 0, 0}, {56, 0, 0}, {128, 0, 0},
	} {
		var text, value float64
		for _, before := range beforeTokens {
			shown := map[Visibility]int{}
			for range samples {
				shown[InListing(before+lookalike(random, limit.size))]++
			}
			if shown[Hidden] < samples {
				t.Logf("%q and %d bytes: of %d tokens, %d show the text, and %d the value", before, limit.size, 64*samples, shown[TextOnly], shown[Visible])
			}
			text += float64(samples - shown[Hidden])
			value += float64(shown[Visible])
		}
		tokens := float64(64 * samples * len(beforeTokens))
		if text/tokens > limit.text || value/tokens > limit.value {
			t.Errorf("%d bytes: got the shares %.1e and %.1e, want at most %.1e and %.1e", limit.size, text/tokens, value/tokens, limit.text, limit.value)
		}
	}
}

func TestListingHidesTokensThatContainANumber(t *testing.T) {
	random := rand.NewChaCha8([32]byte{2})
	for _, before := range []string{"", "Bearer ", "user:", "sess_", "{SSHA}", "session/", "v1"} {
		for _, size := range []int{32, 44, 56} {
			for _, number := range []string{"/1", "/12", "/123"} {
				for range 20 {
					token := lookalike(random, size)
					at := len(token) - encoded - 1
					if value := before + token[:at-len(number)] + number + token[at:]; InListing(value) != Hidden {
						t.Errorf("%q is not hidden", value)
					}
				}
			}
		}
	}
}

func TestInListingWithoutSign(t *testing.T) {
	for want, texts := range map[Visibility][]string{
		Visible: {
			"web-1/4711", "MixedCaseHost1/4711", "MyHost/4711", "DESKTOP-AB12CD3/123", "Johns-MacBook-Pro.local/1", "SQLServer01/4711",
			"AppSrvEU01/4312", "iZbp1fz8q0ljh2v3k9ab1cZ/1234",
			"redlatch break on web-1/4711", WithTime("any Host+/7", time.Unix(1e9, 0)),
			"10.0.0.7:8080", ":8080", "[::1]:80", "[fe80::1%eth0]:8080", "2001:db8::1", "grpc://web-1:9000", "https://example.com/",
			"a", "worker-1", "scheduler", "orderService", "eu/web-1/4711", "worker #0", "another host", "celery@web-1", "größe",
			"0b8e6f1a-52c4-4d7e-9a31-7c5d2e8f4b60",
		},
		TextOnly: {
			"api", "db1", "billing", "Billing", "worker-123", "billing/nightly", "db.example.com", "web-1:443", "https://example.com",
			"https://example.io/", "alice@example.com",
		},
		Hidden: {
			"", "Bearer abc", "user:abc", "{SHA}abc", "aBc", "x9Kq2Lm", "user:secret@web-1:80", "redis://user:secret@web-1:6379",
			"https://secret@web-1", "https://web-1/?key=secret", `{"pod":"web-1"}`, "a\nb", strings.Repeat("a", maxName+1),
		},
	} {
		for _, text := range texts {
			for _, value := range []string{unsigned(text), unsigned(text) + retained} {
				if got := InListing(value); got != want {
					t.Errorf("%q: got %d, want %d", value, got, want)
				}
			}
		}
	}
	const old = "/4711/4KSUEMWQ2ABCDEFGHIJKLMNOPQ"
	for value, want := range map[string]Visibility{"web-1" + old: Visible, "totp:alice" + old: Hidden, "web-1/4711": Hidden} {
		if got := InListing(value); got != want {
			t.Errorf("%q: got %d, want %d", value, got, want)
		}
	}
}

func TestListingShowsOrdinaryOwnersWithoutSign(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	draw := func(alphabet string, n int) string {
		text := make([]byte, n)
		for i := range text {
			text[i] = alphabet[random.IntN(len(alphabet))]
		}
		return string(text)
	}
	const letters, inPods, hex = "abcdefghijklmnopqrstuvwxyz", "bcdfghjklmnpqrstvwxz2456789", "0123456789abcdef"
	for range 300 {
		name, number := draw(letters, 1+random.IntN(20)), 1+random.IntN(1<<(1+random.IntN(22)))
		ip := fmt.Sprintf("10.%d.%d.%d", random.IntN(256), random.IntN(256), random.IntN(256))
		for _, host := range []string{
			name, fmt.Sprint(name, "-", number), name + "-" + draw(inPods, 10) + "-" + draw(inPods, 5), draw(hex, 12), ip,
			name + "-0." + name + ".prod.svc.cluster.local", name + ".example.com", "DESKTOP-" + strings.ToUpper(draw(inPods, 7)),
		} {
			process, address := fmt.Sprint(host, "/", number), fmt.Sprint(host, ":", number%65536)
			if value := unsigned(process); InListing(value) != Visible {
				t.Errorf("%q is not visible", value)
			}
			texts := []string{address, "http://" + address, fmt.Sprintf("[2001:db8::%x]:80", number%65536)}
			if !strings.HasPrefix(host, "DESKTOP") {
				texts = append(texts, host)
			}
			for _, text := range texts {
				if InListing(unsigned(text)) == Hidden {
					t.Errorf("%q is hidden", text)
				}
			}
		}
	}
}
