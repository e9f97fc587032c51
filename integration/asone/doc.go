// Package asone tests that several servers behave as one healthy server, as long as a quorum of them works.
//
// The test is a table. A row is a program, usually one of package recipes, and a column is a layout of servers and their
// faults. Each cell plays its program in four replicas, in virtual time. The same program on one healthy server is the judge.
//
// This command plays one row, and prints its figures:
//
//	go test ./integration/asone -v -run TestTable/handler
package asone
