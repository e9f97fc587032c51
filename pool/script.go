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

//go:embed scripts/handover.lua
var handoverText string

//go:embed scripts/retain.lua
var retainText string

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
var tokensText = replicaText + oldFenceText + fenceText

var (
	acquireScript  = script("014d6a160b2675791814f7025bac51caef87bf9d", acquireText)
	extendScript   = script("52df3aded9900ca2018ca22044a71377472eea0c", replicaText+extendText)
	releaseScript  = script("47b5d36a206dc2a1c2c039502540c72c2d55bc51", replicaText+releaseText)
	checkScript    = script("d2e8e4a1644c4b6b0f76d9fd15fc7c77839643ba", replicaText+checkText)
	waitScript     = script("e9b8399e5697fe5f93c9b8a79bac7a723e17bf0b", replicaText+deadlineText+waitText)
	handoverScript = script("b250b702f1dd8975c39f8acae82c962e51400f81", replicaText+deadlineText+handoverText)
	retainScript   = script("9c98e17905ffe916a755285ca6fc68248c5a970b", replicaText+retainText)
	permitScript   = script("785b57b3842ea66ae3f1655cf53ac1388232279e", replicaText+permitText)

	// These scripts are only for requests that need fencing tokens or the restart guard.
	voteAcquireScript = script("5e28baf543582b768d53eee09214254301b58041", around(acquireText, tokensText+guardText, voteText))
	voteWaitScript    = script("ac1f92e324dcb81cd4c6bafbf834ac4ae0987adb", around(deadlineText+waitText, tokensText+guardText, voteText))
	raiseExtendScript = script("e2f97339e835ee8e66191a5260264fd99335dc2f", around(extendText, tokensText, raiseText))

	// These scripts are only for requests that shorten the life of a token counter.
	shortAcquireScript = script("eab7d73e0c35d494abf460e36d126798b16fa5b2", around(voteAcquireScript.Text, "", counterTTLText))
	shortWaitScript    = script("3c8484d25301f18d0c56ac48f60007600ad2405a", around(voteWaitScript.Text, "", counterTTLText))
	shortExtendScript  = script("934593a29c72226afeb19bbad3831ee86dca24fb", around(raiseExtendScript.Text, "", counterTTLText))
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
