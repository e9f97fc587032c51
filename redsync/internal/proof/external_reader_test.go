package proof_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4/redis/redigo"
	client "github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/redsync/internal/external"
)

// A scriptsOnly is a pool and a connection of redigo that knows only SET and scripts. Its key has the value "mine".
type scriptsOnly struct{ client.Conn }

func (s scriptsOnly) Get() client.Conn                                { return s }
func (s scriptsOnly) GetContext(context.Context) (client.Conn, error) { return s, nil }
func (scriptsOnly) Close() error                                      { return nil }

func (scriptsOnly) Do(command string, args ...any) (any, error) {
	switch text := args[0].(string); {
	case command == "SET":
		return nil, nil
	case command == "EVALSHA":
		return nil, client.Error("NOSCRIPT No matching script")
	case command == "EVAL" && strings.Contains(text, "GET"):
		return []byte("mine"), nil
	case command == "EVAL" && strings.Contains(text, "PTTL"):
		return time.Hour.Milliseconds(), nil
	}
	panic("unexpected " + command)
}

func TestExternalPoolReadsByScripts(t *testing.T) {
	node := external.New(redigo.NewPool(scriptsOnly{}), false)
	req := protocol.Request{Op: protocol.Check, Name: "name", Value: "mine", Expiry: time.Hour}
	if a, err := node.Ask(t.Context(), req); a.State != protocol.Yes || a.TTL != time.Hour || err != nil {
		t.Errorf("Check: got %+v, %v, want the key with an hour left", a, err)
	}
	req.Op, req.FirstSent = protocol.Acquire, time.Now()
	if a, err := node.Ask(t.Context(), req); a.State != protocol.Yes || err != nil {
		t.Errorf("a repeated Acquire: got %+v, %v, want the key of the first attempt", a, err)
	}
}
