package owner

import (
	"strings"
	"testing"
)

func TestListingShowsEachSignedOwner(t *testing.T) {
	for _, text := range []string{
		"billing:worker-3", "web-1 (pid 7)", "pod=web-1,zone=a", "http://10.0.0.7:8080/api", `{"id":7}`, "api", "aBc",
		"BillingWorkerEurope", "/", "a/retained", "a\nb", "\xff", strings.Repeat("a", maxName+1), "redlatch break on a+b/1",
	} {
		source := NewSource(text)
		held := source.Next()
		reader := held[:len(held)-len("+reads=")] + "+reads="
		for _, value := range []string{held, reader, source.Retained("", 0)} {
			if got, _ := Text(value); got != text || InListing(value) != Visible {
				t.Errorf("%q: got the text %q and the visibility %d, want all of it", value, got, InListing(value))
			}
		}
	}
}

// A program can store the result of Detach at the end of other data.
func TestListingHidesDataThatEndsWithAValue(t *testing.T) {
	for _, text := range []string{"", "web-1/4711", "billing:worker-3"} {
		for _, before := range []string{"password=Sesame&lock=", "token:Sesame/"} {
			if value := before + NewSource(text).Next(); InListing(value) != Hidden {
				t.Errorf("%q is not hidden", value)
			}
		}
	}
}

// The sign is stored data, so later releases must compute the same one.
func TestOnlyTheSignIsConstant(t *testing.T) {
	const want = "........NRfI...........="
	source := NewSource("web-1/4711")
	constant := []byte(Random(source.Next()))
	for range 100 {
		for i, c := range []byte(Random(source.Next())) {
			if c != constant[i] {
				constant[i] = '.'
			}
		}
	}
	if string(constant) != want {
		t.Errorf("got %s, want %s", constant, want)
	}
}
