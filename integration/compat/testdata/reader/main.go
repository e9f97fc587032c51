// Command reader acquires the lock "job" as a reader, and prints "reading". It holds the lock until its standard input is
// closed, and then prints "released" or "lost".
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

func main() {
	servers := flag.String("redis", "", "the addresses of the servers, separated by commas")
	expiry := flag.Duration("expiry", 5*time.Minute, "the expiry of the lock")
	flag.Parse()
	var pools []pool.Pool
	for address := range strings.SplitSeq(*servers, ",") {
		dial := func() (redis.Conn, error) { return redis.Dial("tcp", address) }
		pools = append(pools, redigo.NewPool(&redis.Pool{Dial: dial, MaxIdle: 4}))
	}
	ctx, locker := context.Background(), redlatch.New(pools...)
	defer locker.Close(ctx)
	switch err := locker.Do(ctx, "job", read, redlatch.WithShared(), redlatch.WithExpiry(*expiry)); {
	case err == nil:
		fmt.Println("released")
	case errors.Is(err, redlatch.ErrLost):
		fmt.Println("lost")
	default:
		log.Fatal(err)
	}
}

func read(context.Context) error {
	fmt.Println("reading")
	_, err := io.Copy(io.Discard, os.Stdin)
	return err
}
