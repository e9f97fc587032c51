// Package compat tests that an upgrade breaks nothing. It compares the working tree with each release that the file
// .ci/releases lists: the exported API, the command, the stored records, and processes that share a lock. With
// -short, as in CI, the slowest tests use only the oldest releases and the last one, but every stored format is read.
//
// The tests need the git history, and most of them need Docker. If one of the two is missing, the tests print which
// checks they have left out. If the environment variable CI is set, they fail instead.
//
// The sources of the releases remain in the directory redlatch/releases of the user's cache directory. It is safe to
// delete that directory.
package compat
