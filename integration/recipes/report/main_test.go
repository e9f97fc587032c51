package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alicebob/miniredis/v2"
)

// TestReadmeExample runs the program that the README shows. It changes only the address of the server.
func TestReadmeExample(t *testing.T) {
	server := miniredis.RunT(t)
	program, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	const address = "localhost:6379"
	if !strings.Contains(string(program), address) {
		t.Fatalf("main.go does not use %s", address)
	}
	path, err := filepath.Abs("main.go")
	if err != nil {
		t.Fatal(err)
	}
	replacement, overlay := filepath.Join(t.TempDir(), "main.go"), filepath.Join(t.TempDir(), "overlay.json")
	files, err := json.Marshal(map[string]map[string]string{"Replace": {path: replacement}})
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{replacement: strings.Replace(string(program), address, server.Addr(), 1), overlay: string(files)} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	output, err := exec.CommandContext(t.Context(), "go", "run", "-overlay", overlay, ".").CombinedOutput()
	if want := "Other processes wait until this function returns.\n"; err != nil || string(output) != want {
		t.Errorf("got %q, %v, want %q", output, err, want)
	}
	if keys := server.Keys(); len(keys) != 0 {
		t.Errorf("the program has left the keys %q", keys)
	}
}
