// Package faults tests redlatch on real servers that are paused, killed, restarted, disconnected or replaced by a
// replica, and on networks that delay or lose replies. It contains the tests behind `make soak` and `make fences`.
package faults
