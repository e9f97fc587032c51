package status

import (
	"regexp"

	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
)

// randomValue matches the values of redsync, and those of redlatch without an owner.
var randomValue = regexp.MustCompile(`^[A-Za-z0-9+/]{22}[A-Za-z0-9+/=]=(/retained)?$`)

// Describe names the holder of a lock with the given value, as [owner.Describe] does. It also reads the values that the
// command of release 0.1.0 has stored. A hand-written value usually names its holder in some way, so Describe shows that value.
func Describe(value string) string {
	switch {
	case len(value) <= display.Limit && owner.OldValue.Regexp().MatchString(value):
		return owner.OldValue.Regexp().ReplaceAllString(value, "$1, process $2 ($3...)")
	case owner.Name(value) != "" || randomValue.MatchString(value):
		return owner.Describe(value)
	}
	return display.Text(value)
}

// NamesHolder reports whether the value of a key names the holder of a lock.
func NamesHolder(value string) bool {
	return owner.Name(value) != "" || owner.OldValue.Regexp().MatchString(value)
}

// hasSign reports whether a value comes from redlatch: it has the sign, or stands for readers.
func hasSign(value string) bool { return owner.IsSigned(value) || value == protocol.ReadersMarker }

// holderOf returns the text with which the holder of l names itself, by default "HOST/PID". It returns "" unless the key
// has the exact form of a lock of redlatch, so that the result is never a part of other data.
func holderOf(l survey.Lock) string {
	if l.TTL == protocol.NoExpiry && owner.Time(l.Value).IsZero() {
		return ""
	}
	if text, _ := owner.Text(l.Value); text != "" {
		return text
	}
	if groups := owner.OldValue.Regexp().FindStringSubmatch(l.Value); groups != nil {
		return groups[1] + "/" + groups[2]
	}
	return ""
}

// isRetained is like [owner.IsRetained], but does not take other data for a retained lock.
func isRetained(value string) bool {
	_, retained := owner.Text(value)
	return retained
}
