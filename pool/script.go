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

//go:embed scripts/inbox.lua
var inboxText string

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
	acquireScript  = script("38d6058b4abc10cc4bc70f0c1dfed6389e9f4298", acquireText)
	extendScript   = script("52df3aded9900ca2018ca22044a71377472eea0c", replicaText+extendText)
	releaseScript  = script("47b5d36a206dc2a1c2c039502540c72c2d55bc51", replicaText+releaseText)
	checkScript    = script("d2e8e4a1644c4b6b0f76d9fd15fc7c77839643ba", replicaText+checkText)
	waitScript     = script("d2a51c1441886a29f62b975a95162ef5aa54dcfc", replicaText+deadlineText+inboxText+waitText)
	handoverScript = script("6e6a53af713afad794ff6719e664f1b294023b7d", unawaitedText+replicaText+deadlineText+handoverText)
	retainScript   = script("9c98e17905ffe916a755285ca6fc68248c5a970b", replicaText+retainText)
	permitScript   = script("15c2f2e769d2265fb95169c9dcc72ac97832530e", replicaText+inboxText+permitText)

	// These scripts are only for requests that need fencing tokens or the restart guard.
	voteAcquireScript = script("66a084b7a52c74840e776b8dbb0be5326557129c", around(acquireText, tokensText+guardText, voteText))
	voteWaitScript    = script("d8abdadf5683504f3e59fda59611edd69031c6e8", around(deadlineText+inboxText+waitText, tokensText+guardText, voteText))
	raiseExtendScript = script("431cff3303df53e1b84669ec8fafd1019e562b73", around(extendText, tokensText, raiseText))

	// These scripts are only for requests that shorten the life of a token counter.
	shortAcquireScript = script("50373383eeaa9c4f27cebfdaf48b97121a78519b", around(voteAcquireScript.Text, "", counterTTLText))
	shortWaitScript    = script("66236660974cf435ccfb3b617c22706e19f30a80", around(voteWaitScript.Text, "", counterTTLText))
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
