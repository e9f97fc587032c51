package pool

import _ "embed" // for go:embed

// A Script is a Lua script for a Redis server. Hash is the SHA-1 hash of Text in hexadecimal, which
// identifies the script on the server. The hashes are hard-coded, because a program that runs in
// FIPS 140-only mode cannot compute SHA-1. A test checks that the hashes match the scripts.
type Script struct {
	Hash, Text string

	hash any // Hash, already converted to type any
}

func script(hash, text string) Script { return Script{hash, text, hash} }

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

//go:embed scripts/wait.lua
var waitText string

//go:embed scripts/unawaited.lua
var unawaitedText string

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

// tokensText contains the functions that each script with fencing tokens needs.
var tokensText = replicaText + infoFieldText + oldFenceText + fenceText

var (
	acquireScript  = script("014d6a160b2675791814f7025bac51caef87bf9d", acquireText)
	extendScript   = script("52df3aded9900ca2018ca22044a71377472eea0c", replicaText+extendText)
	releaseScript  = script("47b5d36a206dc2a1c2c039502540c72c2d55bc51", replicaText+releaseText)
	checkScript    = script("d2e8e4a1644c4b6b0f76d9fd15fc7c77839643ba", replicaText+checkText)
	waitScript     = script("e9b8399e5697fe5f93c9b8a79bac7a723e17bf0b", replicaText+deadlineText+waitText)
	handoverScript = script("6e6a53af713afad794ff6719e664f1b294023b7d", unawaitedText+replicaText+deadlineText+handoverText)
	retainScript   = script("9c98e17905ffe916a755285ca6fc68248c5a970b", replicaText+retainText)
	permitScript   = script("0acedc861af4f2a94817ab49a683ebe46202dffb", replicaText+permitText)

	// These scripts are only for requests that need fencing tokens or the restart guard.
	voteAcquireScript = script("30440e70d1b2e0641c1d37baffb81dd51ae7cc4c", around(acquireText, tokensText+guardText, voteText))
	voteWaitScript    = script("ff4a46766606ee0db1334ff677c6cb5a38f86150", around(deadlineText+waitText, tokensText+guardText, voteText))
	raiseExtendScript = script("431cff3303df53e1b84669ec8fafd1019e562b73", around(extendText, tokensText, raiseText))

	// These scripts are only for requests that shorten the life of a token counter.
	shortAcquireScript = script("4e187a636f1967ea0c2706198cf975647d52cf8a", around(voteAcquireScript.Text, "", counterTTLText))
	shortWaitScript    = script("07486a2b07d9a76b2d7293bb195077f5d7a5a5da", around(voteWaitScript.Text, "", counterTTLText))
	shortExtendScript  = script("5ca3204a37f614ed770b9514a90fa4bf67940692", around(raiseExtendScript.Text, "", counterTTLText))
)

// around wraps script in a Lua function named "ask", and places that function between the other two
// arguments.
func around(script, before, after string) string {
	return before + "\nlocal function ask()\n" + script + "end\n\n" + after
}

// Scripts returns all scripts that this package sends to a Redis server. Use it in tests, and in
// proxies that allow only known scripts. The keys of the map are the names of the script files
// without ".lua". The key "vote+wait" stands for the combined script in which vote.lua wraps
// wait.lua.
func Scripts() map[string]Script {
	return map[string]Script{
		"acquire": acquireScript, "extend": extendScript, "release": releaseScript, "check": checkScript,
		"wait": waitScript, "handover": handoverScript, "retain": retainScript, "permit": permitScript,
		"vote+acquire": voteAcquireScript, "vote+wait": voteWaitScript, "raise+extend": raiseExtendScript,
		"counterttl+vote+acquire": shortAcquireScript, "counterttl+vote+wait": shortWaitScript, "counterttl+raise+extend": shortExtendScript,
		"register": registerScript, "inspect": inspectScript, "record": recordScript, "forcerelease": forceScript,
		"read": readScript, "scan": scanScript,
	}
}
