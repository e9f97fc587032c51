package app

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"
)

// NoWork is a function for Do that returns at once.
func NoWork(context.Context) error { return nil }

// WorkTime is how long a process that competes for a lock holds it.
const WorkTime = time.Millisecond

// ContenderDelay is the retry delay of a process that competes for a lock. It is shorter than the default, so that the
// processes acquire the lock often.
func ContenderDelay(int) time.Duration { return time.Millisecond + rand.N(9*time.Millisecond) }

// A Catalog provides the work of readers and writers. The work fails if a writer overlaps any other holder.
type Catalog struct{ inUse sync.RWMutex }

// Read is the work of a reader.
func (c *Catalog) Read(context.Context) error {
	if !c.inUse.TryRLock() {
		return errors.New("a reader holds the lock beside a writer")
	}
	defer c.inUse.RUnlock()
	time.Sleep(2 * time.Millisecond) // the work lasts, so that a writer would overlap it
	return nil
}

// Write is the work of a writer.
func (c *Catalog) Write(context.Context) error {
	if !c.inUse.TryLock() {
		return errors.New("a writer holds the lock beside another holder")
	}
	defer c.inUse.Unlock()
	time.Sleep(2 * time.Millisecond) // the work lasts, so that another holder would overlap it
	return nil
}
