// Package integration tests redlatch on real Redis and Valkey servers, which it runs in containers. It also tests
// redlatch together with redsync, and with servers that are paused, killed, restarted or disconnected.
//
// The package contains only tests. The engine pulls missing images, and images.sh builds them if no registry can be
// reached. If the engine or an image is missing, the tests that need servers are skipped, and a one-line notice is
// printed. If the environment variable REDLATCH_DOCKER is "require", these tests fail instead. If the variable is "skip",
// they are always skipped. With -short, most tests run on one server version only, and tests that need many containers
// run in part or not at all. With -oldest-and-newest, the tests run in full, but only on these two server versions.
//
// The log of the client libraries is printed only if a test fails, or with -v.
package integration
