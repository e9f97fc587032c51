// Command service runs in several replicas. All answer requests, one runs the nightly job, and one is the leader.
package main

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/goredis"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	client := redis.NewClient(&redis.Options{Addr: os.Getenv("REDIS")})
	locker := redlatch.New(goredis.NewPool(client)).With(redlatch.WithHooks(redlatch.LogTo(slog.Default())))

	// All replicas answer requests, but they process the orders of one customer one at a time.
	http.HandleFunc("POST /order/{customer}", func(w http.ResponseWriter, r *http.Request) {
		err := locker.Do(r.Context(), "lock:customer:"+r.PathValue("customer"), order, redlatch.WithMaxWait(5*time.Second))
		if errors.Is(err, redlatch.ErrTaken) {
			http.Error(w, "another order is being processed", http.StatusConflict)
		} else if err != nil {
			log.Print("an order has failed: ", err)
			http.Error(w, "the order may be incomplete", http.StatusInternalServerError)
		}
	})
	server := &http.Server{Addr: os.Getenv("LISTEN")}
	go func() {
		if err := server.ListenAndServe(); err != http.ErrServerClosed {
			log.Fatal(err)
		}
	}()

	go nightly(ctx, locker, cleanUp) // one replica cleans up

	err := locker.Lead(ctx, "lock:leader", lead) // one replica is the leader
	stopped := ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, redlatch.ErrLost))
	stop() // stops the job, even if Lead has returned without a signal

	closing, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	server.Shutdown(closing) // waits until the requests are finished
	locker.Close(closing)    // waits until the job has stopped, and all locks are released
	if err != nil && !stopped {
		log.Fatal("leading has failed: ", err)
	}
}

func order(ctx context.Context) error   { return nil }               // your work
func cleanUp(ctx context.Context) error { return nil }               // your work
func lead(ctx context.Context) error    { <-ctx.Done(); return nil } // your work
