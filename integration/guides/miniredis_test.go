package guides

import (
	"testing"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis/goredis/v9"
)

// TestReport shows how to test a program that uses the drop-in with miniredis.
func TestReport(t *testing.T) {
	server := miniredis.RunT(t)
	client := redis.NewClient(&redis.Options{Addr: server.Addr()})
	defer client.Close()
	rs := redsync.New(goredis.NewPool(client))
	testReport(t, rs) // a test of your program
}

// testReport is a placeholder for a test of your own program.
func testReport(t *testing.T, rs *redsync.Redsync) {
	first, second := rs.NewMutex("report"), rs.NewMutex("report", redsync.WithTries(1))
	if err := first.Lock(); err != nil {
		t.Fatal(err)
	}
	if err := second.Lock(); err == nil {
		t.Error("two clients have the lock")
	}
	if ok, err := first.Unlock(); !ok || err != nil {
		t.Errorf("Unlock: got %v, %v, want true", ok, err)
	}
}
