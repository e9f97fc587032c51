package owner

import (
	"regexp"
	"strings"
	"sync"
)

// A Visibility tells how much of a stored value a listing may show.
type Visibility int

// These are the results of [InListing].
const (
	Hidden   Visibility = iota // nothing: the value might be other data
	TextOnly                   // the text that names the holder, but not the rest, which might be a secret
	Visible                    // the whole value
)

// OldValue matches the values that the command of release 0.1.0 writes: the host, the process ID and 26 random
// characters. The host must be printable, because the value comes from another client.
var OldValue = pattern(`^([^/\pC]*)/(\d+)/([A-Z2-7]{8})[A-Z2-7]{18}$`)

// These are the parts of ordinary owners. Random base64 rarely forms a word, because it changes case at every second
// letter.
const (
	word       = `(?:[\p{Ll}\p{Lo}\d]+|[A-Z\d]+|\p{Lu}?\p{Ll}+(?:[A-Z][a-z]{2,}){0,2}\d*)` // x2k4p, WEB01, MyHost1
	simpleWord = `(?:\d+|[a-z]+\d*|[A-Z]?[a-z]{3,}(?:[A-Z][a-z]{2,}){0,2}\d*)`             // 17, db1, Billing
	host       = `(?:[\pL\pN_.-]*[_.-])?(?:` + word + `|[\pL\pN]{1,15})\.?`                // SQLServer01, but no long random end

	maxName = 100 // in bytes
)

var (
	processForm = pattern(`^(?:redlatch break on )?` + host + `/\d{1,10}$`)
	longPIDForm = pattern(`^(?:redlatch break on )?[\w.-]{1,253}/[1-9]\d{3,6}$`) // any host: base64 hardly ever has such an end
	addressForm = pattern(`^(?:[a-z]+://)?(?:` + host + `|\[[\w:.%]+\])?:\d{1,5}/?$|^[a-z]+://` + host + `/?$`)
	ipv6Form    = pattern(`^[0-9a-f:]*::[0-9a-f:]*$|^(?:[0-9a-f]{1,4}:){7}[0-9a-f]{1,4}$`)
	nameForm    = pattern(`^(?:` + word + `[-_./@# ]+)*` + word + `$`)
	simpleForm  = pattern(`^(?:(?:` + simpleWord + `|[a-z\d]{1,10})[-_./@])*` + simpleWord + `$`)

	// tokenStart finds the end of a text that would form whole groups of base64 with the slash and the random part.
	tokenStart = pattern(`(?:^|[^A-Za-z\d+])((?:[A-Za-z\d+/]{4})*[A-Za-z\d+/]{3})$`)
)

// pattern compiles a regular expression at its first use. Otherwise, each program would start some milliseconds later.
func pattern(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}

// InListing tells how much of a value a listing of all keys may show, unless the user has asked for the values.
//
// A value with the [sign] is visible. Any other value can have an old stored format, or be a secret: of the secrets
// that end in base64 with one "=", such as "Bearer TOKEN" or a password hash, one in 64 has the exact form of a value.
// Without the sign, InListing therefore accepts only ordinary owners: a process, an address or a short name. If the end
// of the owner can be the start of such a token, the rules are stricter.
func InListing(value string) Visibility {
	text, _ := Text(value)
	if groups := OldValue().FindStringSubmatch(value); groups != nil {
		text = groups[1] + "/" + groups[2]
	}
	if text == "" {
		return Hidden
	}
	isProcess := processForm().MatchString(text)
	isAddress := addressForm().MatchString(text) || ipv6Form().MatchString(text)
	isName := len(text) <= maxName && nameForm().MatchString(text)
	start := tokenStart().FindStringSubmatch(text)
	switch {
	case IsSigned(value), !Time(value).IsZero(), longPIDForm().MatchString(text):
		return Visible
	case start == nil && (isProcess || isAddress || isName):
		return Visible
	case start == nil || !nameForm().MatchString(strings.TrimSuffix(start[1], "/")):
		return Hidden
	case isProcess:
		return Visible
	case isAddress, isName && simpleForm().MatchString(text):
		return TextOnly
	}
	return Hidden
}
