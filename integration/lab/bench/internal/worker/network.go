package worker

import (
	"io"
	"net"
	"runtime"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Distance describes the slow network that [Worker.Delay] simulates. It contains the addresses of the servers and the
// round-trip time.
type Distance struct {
	Servers   []string
	RoundTrip time.Duration
}

// Delay starts a proxy for each server. The proxy delays all data by half of the round trip in each direction. Delay
// returns the addresses of the proxies.
func (w *Worker) Delay(d Distance, proxies *[]string) error {
	// Each relay goroutine sleeps in a system call, and counts against GOMAXPROCS until the runtime notices that it is
	// blocked. Raise the limit so that other goroutines can run in the meantime.
	runtime.GOMAXPROCS(64)
	for _, server := range d.Servers {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		*proxies = append(*proxies, listener.Addr().String())
		go func() {
			for {
				client, err := listener.Accept()
				if err != nil {
					return
				}
				upstream, err := net.Dial("tcp", server)
				if err != nil {
					client.Close()
					continue
				}
				go relay(upstream, client, d.RoundTrip/2)
				go relay(client, upstream, d.RoundTrip/2)
			}
		}()
	}
	return nil
}

// relay copies data from one connection to the other after a delay. It ends when the connection that it reads from is
// closed.
func relay(to io.WriteCloser, from io.Reader, delay time.Duration) {
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	chunks := make(chan chunk, 10_000) // large enough that reading does not wait for writing
	go func() {
		defer to.Close()
		for c := range chunks {
			sleep(time.Until(c.due))
			// The error can be ignored. If the connection is broken, the relay for the opposite direction ends too. It
			// then closes the connection that this relay reads from.
			to.Write(c.bytes)
		}
	}()
	defer close(chunks)
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		chunks <- chunk{append([]byte(nil), buffer[:n]...), time.Now().Add(delay)}
	}
}

// sleep is like time.Sleep, but more precise. In a process that does nothing else, time.Sleep can take a millisecond
// too long.
func sleep(d time.Duration) {
	if d > 0 {
		t := syscall.NsecToTimespec(int64(d))
		syscall.Nanosleep(&t, nil) // a signal can end this call too early, by less than a millisecond
	}
}

// Pings contains the number of round trips to measure, and the pause between two round trips.
type Pings struct {
	Server string
	Number int
	Pause  time.Duration
}

// Ping sends PING commands to a server and returns the duration of each round trip.
func (w *Worker) Ping(p Pings, times *[]time.Duration) error {
	conn, err := redis.Dial("tcp", p.Server)
	if err != nil {
		return err
	}
	defer conn.Close()
	for range p.Number {
		time.Sleep(p.Pause)
		start := time.Now()
		if _, err := conn.Do("PING"); err != nil {
			return err
		}
		*times = append(*times, time.Since(start))
	}
	return nil
}

// These constants determine how much traffic [Worker.Load] generates.
const (
	busyConnections = 20
	busyPipeline    = 8
)

// Load keeps a server busy: 20 connections send pipelines of 8 commands without a pause. Load returns when a connection
// fails.
func (w *Worker) Load(server string, _ *None) error {
	errs := make(chan error, busyConnections) // buffered, so that no goroutine blocks
	for range busyConnections {
		go func() { errs <- load(server) }()
	}
	return <-errs
}

func load(server string) error {
	conn, err := redis.Dial("tcp", server)
	if err != nil {
		return err
	}
	defer conn.Close()
	for {
		for range busyPipeline {
			if err := conn.Send("SET", "busy", "value"); err != nil {
				return err
			}
		}
		if _, err := conn.Do(""); err != nil { // sends the commands and reads all replies
			return err
		}
	}
}
