// Package stack makes short-lived goroutines cheaper. integration/lab/mechanisms.md says how much it saves.
package stack

// size is enough for the runtime to choose a stack of 8 kB.
const size = 5 << 10

// Reserve grows the stack of a new goroutine to the size that a command of a client library needs. Without Reserve, the
// runtime grows the stack several times in the middle of the command, and adjusts all of its frames each time.
//
//go:noinline
func Reserve() {
	if never {
		var frame [size]byte
		use(&frame)
	}
}

// never is always false. Because it is a variable, the compiler keeps the frame of Reserve, which is never written.
var never bool

//go:noinline
func use(*[size]byte) {}
