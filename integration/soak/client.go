package soak

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/redigo"
)

const (
	workers = 2 // the number of workers of each client

	// exitTimeout is how long a client process is allowed to take to exit after its workers have stopped. It is
	// multiplied by the Pace. The process needs this time because redlatch keeps retrying a failed release until one
	// second after the lock expires.
	exitTimeout = longestExpiry + 10*time.Second
)

// Client is the main function of a client process. It runs workers that share a Locker, and writes a line of JSON about
// every call to its standard output. Each line of its standard input is a new [Pace]. Client returns when its standard
// input is closed. This happens when the round is over or the parent process has ended. The arguments are the number of
// the client, a seed, the pace, and the addresses of the nodes.
func Client(args []string) error {
	number, seed, addresses := args[0], args[1], args[3:]
	id, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return err
	}
	begin, err := strconv.ParseUint(seed, 10, 64)
	if err != nil {
		return err
	}
	var pace atomic.Int64
	if err := setPace(&pace, args[2]); err != nil {
		return err
	}
	logging.Disable() // go-redis would log every fault
	before := runtime.NumGoroutine()
	send := newSender(os.Stdout)
	locker, disconnect := connect(id, addresses, send)
	var stop atomic.Bool
	var group sync.WaitGroup
	for i := range uint64(workers) {
		w := &worker{
			name:   number + string(rune('a'+i)),
			seed:   begin + (id*workers+i)<<32,
			locker: locker,
			single: len(addresses) == 1,
			pace:   &pace,
			send:   send,
		}
		group.Go(func() { w.work(&stop) })
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if err := setPace(&pace, lines.Text()); err != nil {
			return err
		}
	}
	stop.Store(true)
	group.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), Pace(pace.Load()).of(exitTimeout))
	defer cancel()
	closed := locker.Close(ctx) // the faults have ended, so the nodes confirm all releases
	disconnect()
	after := runtime.NumGoroutine()
	for ; after > before && ctx.Err() == nil; after = runtime.NumGoroutine() {
		time.Sleep(10 * time.Millisecond) // polls, because the runtime does not report the end of a goroutine
	}
	send(message{Goroutines: map[string]int{"before": before, "after": after}})
	return closed
}

// setPace sets the pace to the number in text.
func setPace(pace *atomic.Int64, text string) error {
	p, err := strconv.ParseInt(text, 10, 64)
	pace.Store(p)
	return err
}

// connect returns a Locker for the nodes, and a function that closes its connections. Clients with an even id use
// redigo. Clients with an odd id use go-redis.
func connect(id uint64, addresses []string, send func(message)) (*redlatch.Locker, func()) {
	var pools []pool.Pool
	var closers []io.Closer
	for _, address := range addresses {
		if id%2 == 0 {
			p := &redis.Pool{MaxIdle: 10, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", address) }}
			pools, closers = append(pools, reportingNode{redigo.NewPool(p).(node), send}), append(closers, p)
		} else {
			c := goredis9.NewClient(&goredis9.Options{Addr: address})
			pools, closers = append(pools, reportingNode{goredis.NewPool(c).(node), send}), append(closers, c)
		}
	}
	return redlatch.New(pools...), func() {
		for _, c := range closers {
			c.Close()
		}
	}
}

// A reportingNode wraps a node, and tells the parent process about entries that might be left in the node's wait queue.
// If a request to join the queue got no answer or was sent twice, it might still be in transit when the client leaves
// the queue. When the request finally arrives, the node adds the client's entry again.
type reportingNode struct {
	node
	send func(message)
}

type node interface {
	protocol.Listener
	protocol.Bounded
	protocol.Identified
	protocol.Idler
	protocol.Limited
	protocol.Sized
}

func (n reportingNode) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	a, err := n.node.Ask(ctx, req)
	if req.Wait && (a.Resent || err != nil && !errors.Is(err, pool.ErrNotSent)) {
		n.send(message{MayRemain: req.Value})
	}
	return a, err
}

// newSender returns a function that writes each message to w at once, as a line of JSON, so that a killed process loses
// at most its last message.
func newSender(w io.Writer) func(message) {
	var mu sync.Mutex
	return func(m message) {
		text, err := json.Marshal(m)
		if err != nil {
			panic(err) // a message contains only values that JSON can represent
		}
		mu.Lock()
		defer mu.Unlock()
		if _, err := w.Write(append(text, '\n')); err != nil {
			fmt.Fprintln(os.Stderr, "soak:", err)
			os.Exit(1) // the parent process has ended
		}
	}
}
