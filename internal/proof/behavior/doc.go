// Package behavior contains the black-box tests of package redlatch. The tests make calls as a program does, on
// simulated servers.
package behavior
