package search

// prices lists the losses that docs/limits.md states, by the release against which they were measured. A loss needs a
// measurement against both judges, and may affect an ordinary program only if redsync has the same loss.
//
// Only the last release has prices, so delete them when you replace the release in .ci/releases.
var prices = map[string][]allowance{}
