package search

// prices lists the losses against the last release that the changelog states, one a line. A loss needs a measurement
// against both judges, and may affect an ordinary program only if redsync has the same loss. For example:
//
//	{failedLockTime, "stall=12s ctx=", margin{factor: 3}, "a call to a hung server blocks for longer"},
//
// Empty the list when you add a release to .ci/releases.
var prices = []allowance{}
