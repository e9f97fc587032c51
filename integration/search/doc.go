// Package search looks for programs that do better with redsync than with the drop-in. `make search` runs it.
//
// A seed generates a scenario: a world, options of redsync, and a program. The scenario runs in virtual time, once with
// each library. The real go-redis client, both drivers and the Lua scripts take part, and the servers are miniredis.
// If the drop-in is repeatedly worse in a measure, the search shrinks the scenario. The result is a fault unless an
// excuse covers it.
//
// A seed does not control Go's scheduler or the random delays of the libraries, so no two runs are equal.
//
// All code is in test files, because only a test can use virtual time.
package search
