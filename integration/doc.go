// Package integration is the root of the tests that need more than the root module. Five packages run redlatch on real
// Redis and Valkey servers in containers:
//
//   - locking: the features, with each driver and deployment
//   - faults: servers and networks that fail, and failovers
//   - redsync: the comparison with redsync, and the drop-in replacement
//   - command: the redlatch command
//   - guides: the documentation
//
// They share the helpers in internal: suite gives servers to a test, app uses redlatch, admin acts on the servers, and
// expect has the assertions. Package servers controls the containers with dockertest, and package soak causes random
// faults.
//
// The directory compat compares the working tree with the releases. The directory lab contains the model, the simulator,
// the search and the benchmarks. Package asone compares programs on several servers, of which a minority fails, with the
// same programs on one healthy server. The other packages each test one topic without containers, or contain the programs
// that the guides show.
//
// # Containers
//
// The Docker engine pulls missing images, and images.sh builds them if no registry can be reached.
// If the engine or an image is missing, the tests that need servers are skipped, and each package prints a one-line
// notice. If the environment variable REDLATCH_DOCKER is "require", these tests fail instead. If the variable is "skip",
// they are always skipped. With -short, most tests run on one server version only, and tests that need many containers
// run in part or not at all. With -oldest-and-newest, the tests run in full, but only on these two server versions.
//
// Docker Desktop and rootless Docker offer only the published ports of containers. Tests of Redis Cluster and Sentinel,
// and a few others, also need the IP addresses of containers or the host network. Package servers probes each of the two
// when a test first needs it, and skips the test if the probe finds no route. Each package then names the skipped tests.
// If REDLATCH_DOCKER is "require", or CI is set, the package fails.
//
// The log of the client libraries is printed only if a test fails, or with -v.
package integration
