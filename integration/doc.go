// Package integration tests redlatch on real Redis and Valkey servers, which it runs in containers. It also tests
// redlatch together with redsync, and with servers that are paused, killed, restarted or disconnected.
//
// The package contains only tests. If there is no Docker engine, the tests that need servers are skipped, and a
// one-line notice is printed. If the environment variable REDLATCH_DOCKER is "require", the tests fail without an
// engine. With -short, most tests run on one server version only, and tests that need many containers run in part
// or not at all. The engine pulls missing images. If it cannot pull an image, run images.sh to build the image.
//
// The log of the client libraries is printed only if a test fails, or with -v.
package integration
