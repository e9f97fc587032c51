package protocoltest

import (
	"sync"
	"testing"
)

// runParallel runs the tests in parallel, and returns when all of them have ended. It ignores the
// flag -parallel, because the tests mostly wait.
func runParallel(t *testing.T, tests map[string]func(*testing.T)) {
	var wait sync.WaitGroup
	for name, test := range tests {
		wait.Go(func() { t.Run(name, test) })
	}
	wait.Wait()
}
