package goredis_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool/goredis"
)

// A logger is a hook that keeps the last command, as JSON and as the text that tracers record.
type logger struct {
	hook
	json, text string
}

func (l *logger) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if usual(cmd) {
			encoded, _ := json.Marshal(cmd.Args())
			l.json, l.text = string(encoded), cmd.String()
		}
		return next(ctx, cmd)
	}
}

func TestHookLogsTheExpiry(t *testing.T) {
	log := new(logger)
	node := goredis.NewPool(newClient(t, protocoltest.NewServer(t).Addr(), log))
	ask := func(ctx context.Context, op protocol.Op) {
		req := protocol.Request{Op: op, Name: "lock", Value: "v", Expiry: time.Hour, Timeout: time.Minute}
		if a, err := node.Ask(ctx, req); a.State != protocol.Yes {
			t.Fatalf("%v: got %v, %v, want Yes", op, a.State, err)
		}
		if !strings.Contains(log.json, ",3600000") || !strings.Contains(log.text, " 3600000") {
			t.Errorf("%v: got %s and %s, want the number 3600000 in both", op, log.json, log.text)
		}
	}
	ask(t.Context(), protocol.Acquire)
	ask(scope.ForRenewals(t.Context()), protocol.Extend)
}
