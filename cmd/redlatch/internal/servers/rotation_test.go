package servers

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	miniserver "github.com/alicebob/miniredis/v2/server"
)

func TestRotatedPassword(t *testing.T) {
	server, file := miniredis.RunT(t), save(t, "first\n")
	write := func(text string) func() error {
		return func() error { return os.WriteFile(file, []byte(text), 0o600) }
	}
	open := func(credentials string) *Configuration {
		url := "redis://" + credentials + "@" + server.Addr() + "?conn_max_lifetime=1ns" // each command needs a new connection
		c, err := New(url, Access{Password: "first", PasswordFile: `"` + file + `"`, NodeTimeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	c := open("jobs")
	for _, step := range []struct {
		name     string
		change   func() error
		onServer string
		works    bool
	}{
		{"unchanged", write("first\n"), "first", true},
		{"before the server", write("second\n"), "first", true},
		{"after the server", write("second\n"), "second", true},
		{"as saved", write("\ufeffthird\r\n"), "third", true},
		{"unknown to the server", write("fourth"), "other", false},
		{"empty", write("\n"), "fourth", true},
		{"not text", write("f\x00i\x00"), "fourth", true},
		{"missing", func() error { return os.Remove(file) }, "fourth", true},
		{"back", write("fifth"), "fifth", true},
	} {
		if err := step.change(); err != nil {
			t.Fatal(err)
		}
		server.RequireUserAuth("jobs", step.onServer)
		if err := c.Ping(t.Context()); (err == nil) != step.works {
			t.Errorf("%s: got %v, want success: %v", step.name, err, step.works)
		}
	}
	server.RequireUserAuth("jobs", "own")
	if err := open("jobs:own").Ping(t.Context()); err != nil {
		t.Errorf("a password in the URL: %v", err)
	}
}

// A new master has never accepted a password of this client. It needs the old one, even if another server has the new one.
func TestRotatedPasswordInACluster(t *testing.T) {
	for _, onFirstServer := range []string{"first", "second"} {
		old, promoted, file := miniredis.RunT(t), miniredis.RunT(t), save(t, "first")
		old.RequireUserAuth("jobs", "first")
		promoted.RequireUserAuth("jobs", "first")
		old.Server().SetPreHook(func(peer *miniserver.Peer, command string, _ ...string) bool {
			if command == "SET" {
				peer.WriteError("ASK 1 " + promoted.Addr())
			}
			return command == "SET"
		})
		promoted.Server().SetPreHook(func(peer *miniserver.Peer, command string, _ ...string) bool {
			if command == "ASKING" {
				peer.WriteOK()
			}
			return command == "ASKING"
		})
		url := "redis://jobs@" + old.Addr() + "?cluster=true&conn_max_lifetime=1ns"
		c, err := New(url, Access{Password: "first", PasswordFile: file, NodeTimeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)

		before := c.Ping(t.Context())
		written := os.WriteFile(file, []byte("second"), 0o600)
		old.RequireUserAuth("jobs", onFirstServer)
		after := c.Servers[0].client.Set(t.Context(), "key", "value", 0).Err()
		if err := errors.Join(before, written, after); err != nil || !promoted.Exists("key") {
			t.Errorf("with %q on the first server: got %v, want a command on the second server", onFirstServer, err)
		}
	}
}
