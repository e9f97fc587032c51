package wording

import (
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/message"
)

// Style words the library's messages for users of the command: it names flags instead of Go options.
var Style = message.Style{Terms: words, Duration: libraryDuration}

// words maps parts of the library's constant texts to the words of the command. The first matching entry applies.
var words = strings.NewReplacer(
	// The command uses fencing tokens by default.
	"leave out WithFence", "add --no-fence, or use another server",
	"WithFence does not", "fencing tokens do not",
	"WithFence", "fencing tokens",

	"the duration of Once", "--once",
	"Once does not work with WithPermits, WithShared or WithValue", "--once does not work with --permits or --shared",

	"WithRestartGuard(%v)", "--restart-guard %v",
	"WithRestartGuard", "--restart-guard",
	"WithStartDelay(%v)", "--start-delay %v",
	"WithStartDelay", "--start-delay",
	"WithExpiry", "--expiry",
	"WithGrace", "--grace",
	"WithMaxHold", "--max-hold",
	"WithMaxWait", "--wait",
	"WithMinHold", "--min-hold",
	"WithNodeTimeout", "--node-timeout",
	"WithNoWait", "--nonblock",
	"WithPermits", "--permits",
	"WithShared", "--shared",

	`as WithPrefix("app:{redlatch}:") does`, "as in 'app:{redlatch}:job'", // the command has no prefix
	"use a Sentinel client with the name of the master", "name its master in the URL: redis://host:port?master_name=NAME",
	"leave out the name of the master", "leave out master_name",
	"do not use a cluster client", "leave out cluster=true",

	"context canceled", "cancelled",
	"context deadline exceeded", "timed out",
)

// Constant returns a constant text of the library, such as the result of protocol.Remedy, in the words of the command. The
// text must not contain a name or any other value.
func Constant(text string) string { return message.Constant(text).Word(Style) }

// libraryDuration is like [Duration], but does not round a short time to 0.
func libraryDuration(d time.Duration) string {
	if d.Abs() < time.Millisecond {
		return d.String()
	}
	return Duration(d)
}
