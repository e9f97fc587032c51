// Package outage tests that many held locks survive a short outage. It runs the real clients in virtual time.
//
// The tests need their own process, because go-redis shares its timers between all clients.
package outage
