// Package locking tests the features of redlatch on real servers: mutexes, the wait queue, permits, readers, fencing
// tokens, Status and package check. The tests use each driver, on independent servers, behind Sentinel and on a Redis
// Cluster. They also compare the servers of the simulator and of package scripts with a real one.
package locking
