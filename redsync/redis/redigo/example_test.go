package redigo_test

import (
	"log"
	"time"

	client "github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis/redigo"
)

// This program was written for redsync. Only its imports have changed. It needs a server on 127.0.0.1:6379.
func Example() {
	server := &client.Pool{Dial: func() (client.Conn, error) { return client.Dial("tcp", "127.0.0.1:6379") }}
	rs := redsync.New(redigo.NewPool(server))

	mutex := rs.NewMutex("my-global-mutex", redsync.WithExpiry(10*time.Second))
	if err := mutex.Lock(); err != nil {
		log.Fatal(err)
	}
	// Do the work that requires the lock.
	if ok, err := mutex.Unlock(); !ok || err != nil {
		log.Fatal("unlock failed: ", err)
	}
}
