package search

// prices lists the losses against the last release that the changelog states. A loss needs a measurement against both
// judges, and may affect an ordinary program only if redsync has the same loss.
//
// Empty the list when you add a release to .ci/releases.
var prices []allowance
