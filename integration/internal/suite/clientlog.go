package suite

import (
	"context"
	"fmt"
	"io"
	"log"
	"strings"
	"sync"
	"testing"

	goredis6 "github.com/go-redis/redis"
	goredis7 "github.com/go-redis/redis/v7"
	goredis8 "github.com/go-redis/redis/v8"
	goredis9 "github.com/redis/go-redis/v9"
)

// runQuietly runs the tests and returns their exit code. go-redis logs each connection that fails, and the tests cause
// many such failures. So runQuietly prints the log only if a test fails. With -v, each line is printed at once. The
// other client libraries do not log.
func runQuietly(m *testing.M) int {
	var kept clientLog
	if !testing.Verbose() {
		logClientsTo(&kept)
	}
	code := m.Run()
	if text := kept.String(); code != 0 && text != "" {
		fmt.Printf("integration: the client libraries have logged these lines, during all tests:\n%s"+
			"integration: the failed tests are listed before this log\n", text)
	}
	return code
}

// logClientsTo redirects the log of each version of go-redis.
func logClientsTo(w io.Writer) {
	logger := log.New(w, "redis: ", log.LstdFlags)
	goredis6.SetLogger(logger)
	goredis7.SetLogger(logger)
	goredis8.SetLogger(contextLogger{logger})
	goredis9.SetLogger(contextLogger{logger})
}

// A contextLogger adapts a logger to go-redis 8 and 9.
type contextLogger struct{ logger *log.Logger }

func (l contextLogger) Printf(_ context.Context, format string, args ...any) {
	l.logger.Printf(format, args...)
}

// A clientLog stores log lines. It is safe for concurrent use, because clients can log after their test has ended.
type clientLog struct {
	mu   sync.Mutex
	text strings.Builder // guarded by mu
}

func (l *clientLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *clientLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
