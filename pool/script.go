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

//go:embed scripts/acquire.lua
var acquireText string

//go:embed scripts/extend.lua
var extendText string

//go:embed scripts/release.lua
var releaseText string

//go:embed scripts/check.lua
var checkText string

//go:embed scripts/wait.lua
var waitText string

//go:embed scripts/handover.lua
var handoverText string

//go:embed scripts/retain.lua
var retainText string

//go:embed scripts/fence.lua
var fenceText string

//go:embed scripts/guard.lua
var guardText string

//go:embed scripts/vote.lua
var voteText string

//go:embed scripts/raise.lua
var raiseText string

var (
	acquireScript  = script("014d6a160b2675791814f7025bac51caef87bf9d", acquireText)
	extendScript   = script("5ab7541abcd3ba86e54b2d9cf67136f6e0a9756f", extendText)
	releaseScript  = script("790bb3b3b793be3ae55cd65698d16ddd896bfe84", releaseText)
	checkScript    = script("11d58af26e94f75efab96ff6d574859dc1c2683c", checkText)
	waitScript     = script("72df8eacabf2f0a4bfd7bf51a7325d675a9c2c96", waitText)
	handoverScript = script("525ed976a595bbbab467eff2f96aeb2bfd15cf67", handoverText)
	retainScript   = script("f046e9d41f051cb6dd4aaf0f2bf823517aef1c8c", retainText)

	// These scripts are only for requests that need fencing tokens or the restart guard.
	voteAcquireScript = script("0de11197cfd64145aad0d90b56701d9f5f0537f5", around(acquireText, fenceText+guardText, voteText))
	voteWaitScript    = script("a4443aab0612d7f80e4546c4aacf2a3d07bd2491", around(waitText, fenceText+guardText, voteText))
	raiseExtendScript = script("8f41f57e255035d97c398c418f13175b28ab015f", around(extendText, fenceText, raiseText))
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
		"wait": waitScript, "handover": handoverScript, "retain": retainScript,
		"vote+acquire": voteAcquireScript, "vote+wait": voteWaitScript, "raise+extend": raiseExtendScript,
		"register": registerScript, "inspect": inspectScript, "record": recordScript, "forcerelease": forceScript,
	}
}
