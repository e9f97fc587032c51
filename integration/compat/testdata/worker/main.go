// Command worker uses the library on behalf of a test. The tests compile it with the commit of each stored format, so
// it can use only the API that all those commits share.
//
// It reads requests from its standard input, one a line:
//
//	lock             prints the fencing token, and holds the lock "job" until it has read another line
//	try              is like lock, but soon stops waiting, and then prints "refused"
//	redis TOKEN KEY  checks a token with fence.Redis, and prints "accepted", or "stale" and the greatest token
//	sql TOKEN FILE   does the same with fence.SQL in an SQLite database
package main

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
	_ "modernc.org/sqlite"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/fence"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

var (
	servers = flag.String("redis", "", "the addresses of the servers, separated by commas")
	guard   = flag.Duration("guard", 0, "the duration of the restart guard")
	plain   = flag.Bool("plain", false, "use no fencing token, and an expiry that allows bookings")
	input   = bufio.NewScanner(os.Stdin)
)

func main() {
	flag.Parse()
	var pools []pool.Pool
	for address := range strings.SplitSeq(*servers, ",") {
		dial := func() (redis.Conn, error) { return redis.Dial("tcp", address) }
		pools = append(pools, redigo.NewPool(&redis.Pool{Dial: dial, MaxIdle: 4}))
	}
	ctx, locker := context.Background(), redlatch.New(pools...)
	for input.Scan() {
		switch words := strings.SplitN(input.Text(), " ", 3); words[0] {
		case "lock":
			must(hold(ctx, locker))
		case "try":
			brief, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			if hold(brief, locker) != nil {
				fmt.Println("refused")
			}
			cancel()
		case "redis":
			report(fence.OnPool(pools[0]).Check(ctx, words[2], token(words[1])))
		case "sql":
			report(checkSQL(ctx, words[2], token(words[1])))
		default:
			log.Fatalf("unknown request %q", words)
		}
	}
}

func hold(ctx context.Context, locker *redlatch.Locker) error {
	options := []redlatch.Option{redlatch.WithFence(), redlatch.WithExpiry(5 * time.Minute), redlatch.WithRestartGuard(*guard)}
	if *plain {
		options = []redlatch.Option{redlatch.WithExpiry(30 * time.Second)}
	}
	return locker.Do(ctx, "job", func(ctx context.Context) error {
		fmt.Println(redlatch.FromContext(ctx).Fence())
		input.Scan()
		return context.Cause(ctx)
	}, options...)
}

func checkSQL(ctx context.Context, file string, token uint64) error {
	db, err := sql.Open("sqlite", file)
	must(err)
	defer db.Close()
	_, err = db.Exec(fence.Schema)
	must(err)
	tx, err := db.Begin()
	must(err)
	defer tx.Rollback()
	if err := fence.SQL(ctx, tx, "account", token); err != nil {
		return err
	}
	return tx.Commit()
}

func token(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	must(err)
	return n
}

func report(err error) {
	var stale *fence.StaleError
	if errors.As(err, &stale) {
		fmt.Println("stale", stale.Highest)
		return
	}
	must(err)
	fmt.Println("accepted")
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
