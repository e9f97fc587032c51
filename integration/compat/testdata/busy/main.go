// Command busy takes one turn with the lock "job" after the other, on the server that its argument names. The tests compile it
// with the last release too.
//
// After each turn, it prints "kept" or "lost", and when the work began and ended, in nanoseconds since 1970. After a line on its
// standard input, its next turn prints "staying". That turn ends when another line has arrived and the lock is lost.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/redigo"
)

const workTime = 10 * time.Millisecond

func main() {
	lines := make(chan string)
	go func() {
		for input := bufio.NewScanner(os.Stdin); input.Scan(); {
			lines <- input.Text()
		}
		os.Exit(0)
	}()
	dial := func() (redis.Conn, error) { return redis.Dial("tcp", os.Args[1]) }
	locker := redlatch.New(redigo.NewPool(&redis.Pool{Dial: dial, MaxIdle: 4}))
	for {
		takeTurn(locker, lines)
	}
}

func takeTurn(locker *redlatch.Locker, lines <-chan string) {
	var began, ended time.Time
	err := locker.Do(context.Background(), "job", func(ctx context.Context) error {
		began = time.Now()
		select {
		case <-lines:
			fmt.Println("staying")
			<-lines
			<-ctx.Done() // 0.10.0 can miss a loss if Do returns before the next renewal
		case <-time.After(workTime):
		}
		ended = time.Now()
		return nil
	}, redlatch.WithExpiry(3*time.Second))
	switch {
	case began.IsZero():
		time.Sleep(workTime) // the server is down
	case err != nil:
		fmt.Println("lost", began.UnixNano(), ended.UnixNano())
	default:
		fmt.Println("kept", began.UnixNano(), ended.UnixNano())
	}
}
