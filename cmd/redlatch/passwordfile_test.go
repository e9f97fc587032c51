//go:build unix

package main

import (
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/alicebob/miniredis/v2"
	miniserver "github.com/alicebob/miniredis/v2/server"
)

// The password changes at the first command after the login, and the server closes that connection.
func TestPasswordFileIsReadAgain(t *testing.T) {
	t.Parallel()
	server, file := miniredis.RunT(t), filepath.Join(t.TempDir(), "password")
	var required atomic.Pointer[string] // RequireAuth would race with the logins of other connections
	rotate := func(password string) {
		if err := os.WriteFile(file+".new", []byte(password), 0o600); err != nil {
			t.Error(err)
		}
		if err := os.Rename(file+".new", file); err != nil { // so that no login reads an empty file
			t.Error(err)
		}
		required.Store(&password)
	}
	rotate("first")
	first := make(chan bool, 1)
	first <- true
	close(first)
	server.Server().SetPreHook(func(peer *miniserver.Peer, command string, args ...string) bool {
		if (command == "HELLO" || command == "AUTH") && !slices.Contains(args, *required.Load()) {
			peer.WriteError("WRONGPASS invalid username-password pair")
			return true
		}
		if command != "EVALSHA" || !<-first {
			return false
		}
		rotate("second")
		peer.Close()
		return true
	})
	outputOf(t, 0, "status", "--redis", server.Addr(), "--password-file", file, "job")
	if <-first {
		t.Error("the password has not changed")
	}
}

// Opening the pipe again would block for ever.
func TestPasswordPipeIsReadOnce(t *testing.T) {
	t.Parallel()
	server, pipe := miniredis.RunT(t), filepath.Join(t.TempDir(), "pipe")
	server.RequireAuth("Secret")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	go os.WriteFile(pipe, []byte("Secret\n"), 0o600) // if this fails, so does the command
	outputOf(t, 0, "status", "--redis", server.Addr(), "--password-file", pipe, "job")
}

// A Secret of Kubernetes that was created with echo ends in a line break.
func TestPasswordVariableWithLineBreak(t *testing.T) {
	server := miniredis.RunT(t)
	server.RequireAuth("Secret")
	t.Setenv("REDLATCH_PASSWORD", "Secret\r\n")
	outputOf(t, 0, "status", "--redis", server.Addr(), "job")
}
