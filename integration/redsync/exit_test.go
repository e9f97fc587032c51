package redsync

import (
	"os"
	"os/exec"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
)

// lockAndExit is the main function of a process that locks a mutex, unlocks it, and ends.
func lockAndExit(replacement, address string) error {
	p := &redis.Pool{Dial: func() (redis.Conn, error) { return redis.Dial("tcp", address) }}
	m := dropin.New(app.DropinPools[replacement](p)).NewMutex("lock", app.LongTimeoutDropin)
	if err := m.Lock(); err != nil {
		return err
	}
	_, err := m.Unlock()
	return err
}

// A process that ends right after Unlock leaves no key on the servers.
func TestProcessEndsAfterUnlock(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	onDropin(t, []int{1}, func(t *testing.T, nodes []*servers.Server, replacement string) {
		cmd := exec.Command(program, replacement, nodes[0].Addr())
		cmd.Env = append(os.Environ(), suite.RoleVariable+"=brief")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v", out, err)
		}
		expect.NothingLeft(t, nodes)
	})
}
