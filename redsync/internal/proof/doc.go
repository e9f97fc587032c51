// Package proof contains the tests of package redsync. Some of them import redigo. As tests of package redsync itself, they
// would make `go mod tidy` download that client for every user of the drop-in.
package proof
