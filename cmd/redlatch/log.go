//go:build unix

package main

import (
	"io"
	"log/slog"
	"time"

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
