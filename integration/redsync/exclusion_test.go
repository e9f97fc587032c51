package redsync

import (
	"fmt"
	"testing"
)

// An exclusionChecker checks that no two processes hold the lock at the same time. Each process sends a message after
// it has acquired the lock, and another message before it releases the lock. The process holds the lock for the whole
// time between its two messages. If these intervals overlap for two processes, both held the lock at once.
type exclusionChecker struct {
	holder string         // the process that holds the lock; "" if the lock is free
	turns  map[string]int // how often each process has acquired the lock
}

func newExclusionChecker() *exclusionChecker { return &exclusionChecker{turns: make(map[string]int)} }

// acquire records that a process holds the lock. It returns an error if the lock is already held.
func (c *exclusionChecker) acquire(name string) error {
	if c.holder != "" {
		return fmt.Errorf("%s holds the lock while %s holds it, too", name, c.holder)
	}
	c.holder = name
	c.turns[name]++
	return nil
}

// release records that a process releases the lock. It returns an error if the process did not hold the lock.
func (c *exclusionChecker) release(name string) error {
	if c.holder != name {
		return fmt.Errorf("%s releases the lock while %q holds it", name, c.holder)
	}
	c.holder = ""
	return nil
}

func TestExclusionCheckerAcceptsTurns(t *testing.T) {
	c := newExclusionChecker()
	for range 3 {
		for _, name := range []string{"a", "b"} {
			if err := c.acquire(name); err != nil {
				t.Error(err)
			}
			if err := c.release(name); err != nil {
				t.Error(err)
			}
		}
	}
	if c.turns["a"] != 3 || c.turns["b"] != 3 {
		t.Errorf("got turns %v, want 3 each", c.turns)
	}
}

func TestExclusionCheckerReportsOverlap(t *testing.T) {
	c := newExclusionChecker()
	if err := c.acquire("a"); err != nil {
		t.Error(err)
	}
	if err := c.acquire("b"); err == nil {
		t.Error("got no error when two processes hold the lock")
	}
	if err := c.release("b"); err == nil {
		t.Error("got no error when a process releases a lock that it does not hold")
	}
	if err := c.release("a"); err != nil {
		t.Error(err)
	}
	if c.turns["b"] != 0 {
		t.Error("an overlap was counted as a turn")
	}
}

func TestExclusionCheckerReportsReentry(t *testing.T) {
	c := newExclusionChecker()
	if err := c.acquire("a"); err != nil {
		t.Error(err)
	}
	if err := c.acquire("a"); err == nil {
		t.Error("got no error when a process acquires the lock twice")
	}
}
