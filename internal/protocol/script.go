package protocol

import (
	_ "embed" // for go:embed
	"strings"

	"github.com/redlatch/redlatch/internal/driver/role"
)

// A Script is a Lua script for a Redis server. Hash is the SHA-1 hash of Text in hexadecimal, which
// identifies the script on the server. The hashes are hard-coded, because a program that runs in
// FIPS 140-only mode cannot compute SHA-1. A test checks that the hashes match the scripts.
type Script struct {
	Hash, Text string

	hash any // Hash, already converted to type any
}

// script returns a Script, and declares its role to the drivers.
func script(r role.Role, hash, text string) Script {
	text = strings.ReplaceAll(text, "\r\n", "\n") // Git can check out a vendored copy with CRLF, but the hash is that of LF
	role.Declare(r, hash, text)
	return Script{hash, text, hash}
}

//go:embed scripts/replica.lua
var replicaText string

//go:embed scripts/acquire.lua
var acquireText string

//go:embed scripts/extend.lua
var extendText string

//go:embed scripts/release.lua
var releaseText string

//go:embed scripts/check.lua
var checkText string

//go:embed scripts/deadline.lua
var deadlineText string

//go:embed scripts/inbox.lua
var inboxText string

//go:embed scripts/booking.lua
var bookingText string

//go:embed scripts/wait.lua
var waitText string

//go:embed scripts/claim.lua
var claimText string

//go:embed scripts/uncontended.lua
var uncontendedText string

// The comments of a script count toward its hash, which users put on allowlists. The numbers in handover.lua are therefore
// explained here. They decide only which waiting client is served next, so exclusion depends on none of them.
//
//   - 300 is [Reservation] in milliseconds. The scripts for readers and permits use the same time.
//   - 15 makes a release read the first 16 clients of the queue, which limits the work for a queue of polling clients.
//   - 250 is [Overdue] in milliseconds.
//   - 500 is how many milliseconds an overdue client has to announce a poll. A live client polls within half of that time.
//
//go:embed scripts/handover.lua
var handoverText string

//go:embed scripts/retain.lua
var retainText string

//go:embed scripts/info.lua
var infoFieldText string

//go:embed scripts/oldfence.lua
var oldFenceText string

//go:embed scripts/fence.lua
var fenceText string

//go:embed scripts/guard.lua
var guardText string

//go:embed scripts/vote.lua
var voteText string

//go:embed scripts/raise.lua
var raiseText string

//go:embed scripts/counterttl.lua
var counterTTLText string

//go:embed scripts/permit.lua
var permitText string

//go:embed scripts/pass.lua
var passText string

// offerText is permit.lua as a function with its own keys and arguments.
var offerText = inboxText + "local function look(KEYS, ARGV)\n" + permitText + "end\n"

// tokensText contains the functions that each script with fencing tokens needs, apart from those of info.lua.
var tokensText = replicaText + oldFenceText + fenceText

var (
	voteAcquireText = around(acquireText, tokensText+guardText, voteText)
	voteWaitText    = around(deadlineText+inboxText+bookingText+waitText, tokensText+guardText, voteText)
)

var (
	acquireScript  = script(role.Acquires, "38d6058b4abc10cc4bc70f0c1dfed6389e9f4298", acquireText)
	extendScript   = script(role.Repeatable, "e611d04f5592629b5c0a55c1965c13f41207a61a", replicaText+extendText)
	releaseScript  = script(role.Releases, "5673186c2744b21297d7d139b80a7790feb17507", replicaText+releaseText)
	checkScript    = script(role.Repeatable, "b69532289e5d650e40e878a0dbbc0a389fdb2917", replicaText+checkText)
	waitScript     = script(role.Acquires, "e1fb17ea427b589aa954d549ae2db25d88a664d0", replicaText+deadlineText+inboxText+bookingText+waitText)
	claimScript    = script(role.Acquires, "1ce7b745f0d2ee2e8355d3d5423c23d5c93ab85b", replicaText+claimText)
	handoverScript = script(role.Releases, "123696fe4e9ec2beeec6469d74aa0665e6c19a5b", uncontendedText+replicaText+deadlineText+bookingText+handoverText)
	retainScript   = script(role.Releases, "da09885b4e425b9c6d0cbd772ef63d78164b0883", replicaText+retainText)
	permitScript   = script(role.Repeatable, "fe0f46ed914f3adcecd19e3a0eae9756cdeebf14", replicaText+inboxText+permitText)
	passScript     = script(role.Releases, "f974328f9e24e0341d281b52bec7ab60c540680c", around(uncontendedText+deadlineText+bookingText+handoverText, replicaText+offerText, passText))

	// These scripts are only for requests that need fencing tokens or the restart guard.
	voteAcquireScript = script(role.Acquires, "d4ae442d0ca026c5894caf7e1033b028ab936178", withLook(voteAcquireText))
	voteWaitScript    = script(role.Acquires, "248d69844b84be5cf3be69f143f211cc2117b8e4", withLook(voteWaitText))
	raiseExtendScript = script(role.Repeatable, "093449ba2bbf48ab1d5b761ee763c6c2f2b8fb5f", around(extendText, infoFieldText+tokensText, raiseText))

	// These scripts are only for requests that shorten the life of a token counter.
	shortAcquireScript = script(role.Acquires, "ae22f0c063130eda984e145a4d228dbdd0cc3967", withLook(around(voteAcquireText, "", counterTTLText)))
	shortWaitScript    = script(role.Acquires, "da76c7ba3ce37bbd7bf15d25c8772d7b2ee214c3", withLook(around(voteWaitText, "", counterTTLText)))
	shortExtendScript  = script(role.Repeatable, "0914d8eaea1911dc6da1281459c0f74b73192b81", around(raiseExtendScript.Text, "", counterTTLText))
)

// around wraps script in a Lua function named "ask", and places that function between the other two
// arguments.
func around(script, before, after string) string {
	return before + "\nlocal function ask()\n" + script + "end\n\n" + after
}

// Scripts returns all scripts that this package sends to a Redis server. Use it in tests, and in
// proxies that allow only known scripts. The keys of the map are the names of the script files
// without ".lua". The key "vote+wait" stands for the combined script in which vote.lua wraps
// wait.lua. Each script with "vote" or "join" in its key also contains look.lua.
func Scripts() map[string]Script {
	return map[string]Script{
		"acquire": acquireScript, "extend": extendScript, "release": releaseScript, "check": checkScript,
		"wait": waitScript, "claim": claimScript, "handover": handoverScript, "retain": retainScript, "permit": permitScript, "pass": passScript,
		"vote+acquire": voteAcquireScript, "vote+wait": voteWaitScript, "raise+extend": raiseExtendScript,
		"counterttl+vote+acquire": shortAcquireScript, "counterttl+vote+wait": shortWaitScript, "counterttl+raise+extend": shortExtendScript,
		"register": registerScript, "inspect": inspectScript, "inspectlock": inspectLockScript, "record": recordScript, "forcerelease": forceScript,
		"inspectmemory": inspectMemoryScript, "read": readScript, "peek": peekScript, "scan": scanScript,
		"look+set": lookSetScript, "look+acquire": lookAcquireScript, "look+wait": lookWaitScript, "look+claim": lookClaimScript,
		"beat+check": beatCheckScript, "beat+stay": beatStayScript,
		"join+wait": joinScript, "stay": stayScript, "depart+handover": departHandoverScript, "depart+release": departReleaseScript,
	}
}
