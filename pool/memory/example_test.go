package memory_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

// writeReport is the function under test. Only one replica at a time writes the report.
func writeReport(locker *redlatch.Locker, write func() error) error {
	return locker.Do(context.Background(), "report", func(context.Context) error { return write() }, redlatch.WithNoWait())
}

// A program can test its locks without a server. In the test, all replicas share a node in memory.
func Example() {
	node := memory.New()
	one, other := redlatch.New(node), redlatch.New(node)

	err := writeReport(one, func() error {
		err := writeReport(other, func() error { return nil })
		fmt.Println("the other replica is kept out:", errors.Is(err, redlatch.ErrTaken))
		return nil
	})
	fmt.Println(err)
	fmt.Println("left on the server:", len(node.Keys()))
	// Output:
	// the other replica is kept out: true
	// <nil>
	// left on the server: 0
}
