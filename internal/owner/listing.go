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
var OldValue = pattern{expression: `^([^/\pC]*)/(\d+)/([A-Z2-7]{8})[A-Z2-7]{18}$`}

// These are the parts of ordinary owners. Random base64 rarely forms a word, because it changes case at every second
// letter.
const (
	word       = `(?:[\p{Ll}\p{Lo}\d]+|[A-Z\d]+|\p{Lu}?\p{Ll}+(?:[A-Z][a-z]{2,}){0,2}\d*)` // x2k4p, WEB01, MyHost1
	simpleWord = `(?:\d+|[a-z]+\d*|[A-Z]?[a-z]{3,}(?:[A-Z][a-z]{2,}){0,2}\d*)`             // 17, db1, Billing
	host       = `(?:[\pL\pN_.-]*[_.-])?(?:` + word + `|[\pL\pN]{1,15})\.?`                // SQLServer01, but no long random end

	maxName = 100 // in bytes
)

var (
	processForm = pattern{expression: `^(?:redlatch break on )?` + host + `/\d{1,10}$`}
	longPIDForm = pattern{expression: `^(?:redlatch break on )?[\w.-]{1,253}/[1-9]\d{3,6}$`} // any host: base64 hardly ever has such an end
	addressForm = pattern{expression: `^(?:[a-z]+://)?(?:` + host + `|\[[\w:.%]+\])?:\d{1,5}/?$|^[a-z]+://` + host + `/?$`}
	ipv6Form    = pattern{expression: `^[0-9a-f:]*::[0-9a-f:]*$|^(?:[0-9a-f]{1,4}:){7}[0-9a-f]{1,4}$`}
	nameForm    = pattern{expression: `^(?:` + word + `[-_./@# ]+)*` + word + `$`}
	simpleForm  = pattern{expression: `^(?:(?:` + simpleWord + `|[a-z\d]{1,10})[-_./@])*` + simpleWord + `$`}

	// tokenStart finds the end of a text that would form whole groups of base64 with the slash and the random part.
	tokenStart = pattern{expression: `(?:^|[^A-Za-z\d+])((?:[A-Za-z\d+/]{4})*[A-Za-z\d+/]{3})$`}
)

// A pattern is a regular expression that is compiled at its first use. Otherwise, each program would start some milliseconds
// later. A pattern needs no initialization either, so a program that lists no locks does not link it.
type pattern struct {
	expression string
	once       sync.Once
	compiled   *regexp.Regexp // set by once
}

// Regexp returns the compiled expression.
func (p *pattern) Regexp() *regexp.Regexp {
	p.once.Do(func() { p.compiled = regexp.MustCompile(p.expression) })
	return p.compiled
}

// InListing tells how much of a value a listing of all keys may show, unless the user has asked for the values.
//
// A value with the [sign] is visible. Any other value can have an old stored format, or be a secret: of the secrets
// that end in base64 with one "=", such as "Bearer TOKEN" or a password hash, one in 64 has the exact form of a value.
// Without the sign, InListing therefore accepts only ordinary owners: a process, an address or a short name. If the end
// of the owner can be the start of such a token, the rules are stricter.
func InListing(value string) Visibility {
	text, _ := Text(value)
	if groups := OldValue.Regexp().FindStringSubmatch(value); groups != nil {
		text = groups[1] + "/" + groups[2]
	}
	if text == "" {
		return Hidden
	}
	isProcess := processForm.Regexp().MatchString(text)
	isAddress := addressForm.Regexp().MatchString(text) || ipv6Form.Regexp().MatchString(text)
	isName := len(text) <= maxName && nameForm.Regexp().MatchString(text)
	start := tokenStart.Regexp().FindStringSubmatch(text)
	switch {
	case IsSigned(value), !Time(value).IsZero(), longPIDForm.Regexp().MatchString(text):
		return Visible
	case start == nil && (isProcess || isAddress || isName):
		return Visible
	case start == nil || !nameForm.Regexp().MatchString(strings.TrimSuffix(start[1], "/")):
		return Hidden
	case isProcess:
		return Visible
	case isAddress, isName && simpleForm.Regexp().MatchString(text):
		return TextOnly
	}
	return Hidden
}
