//go:build unix

package main

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
)

// newLogger returns a logger for the events of the lock. The logger prints server names instead of node numbers. Where
// a message mentions a library option, the logger prints the corresponding flag.
func newLogger(out io.Writer, s *servers.Configuration) *slog.Logger {
	return slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		switch value := a.Value.Any().(type) {
		case error:
			return slog.String(a.Key, s.Explain(value).Error())
		case time.Duration:
			return slog.String(a.Key, wording.Duration(value))
		case int64:
			if a.Key == "node" {
				return slog.String("server", s.Names()[value])
			}
		}
		return a
	}}))
}

// renewalLinesPerExpiry limits the lines about successful renewals. It exceeds the three renewals that a lock needs in that
// time, so that none of those is left out.
const renewalLinesPerExpiry = 4

// withFewerRenewals returns a hook that passes the events of one lock to log, but leaves out most successful renewals. By
// default, their lines would appear four times a second among the output of the command.
func withFewerRenewals(log redlatch.Hook, expiry time.Duration) redlatch.Hook {
	var mu sync.Mutex
	var next time.Time // before which no renewal is logged; guarded by mu
	skips := func(kind redlatch.EventKind) bool {
		mu.Lock()
		defer mu.Unlock()
		switch now := time.Now(); {
		case kind == redlatch.ExtendFailed: // the log must show the recovery
			next = time.Time{}
		case kind == redlatch.Extended && now.Before(next):
			return true
		case kind == redlatch.Extended, kind == redlatch.Acquired:
			next = now.Add(expiry / renewalLinesPerExpiry)
		}
		return false
	}
	return func(ctx context.Context, e redlatch.Event) {
		if !skips(e.Kind) {
			log(ctx, e)
		}
	}
}
