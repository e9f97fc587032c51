package search

// prices lists the losses against the last release that the changelog states, one a line. A loss needs a measurement
// against both judges, and either no ordinary program may pay it, or redsync must pay it too. For example:
//
//	{failedLockTime, "stall=12s ctx=", margin{factor: 3}, "a call to a hung server blocks for longer"},
//
// Empty the list when you add a release to .ci/releases.
var prices = []allowance{}
