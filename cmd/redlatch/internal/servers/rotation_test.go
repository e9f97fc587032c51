package servers

import (
	"os"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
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
