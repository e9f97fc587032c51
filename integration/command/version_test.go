package command

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// A release puts the tags of all modules on one commit. The installed command reports the tag of the root module.
// The test is not parallel, because each `make install` writes bin/redlatch.
func TestInstalledVersionIsTheRelease(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil && os.Getenv("CI") == "" {
		t.Skip("needs git")
	}
	const script = `
		git init -q
		git -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m release
		for tag in cmd/redlatch/v0.8.0 otel/v0.8.0 v0.8.0; do git tag $tag; done
		make install DESTDIR= PREFIX="$0" >&2
		"$0/bin/redlatch" version`
	cmd := exec.Command("sh", "-ec", script, t.TempDir())
	cmd.Dir = "../.."
	cmd.Env = append(os.Environ(), "GIT_DIR="+t.TempDir(), "GIT_WORK_TREE=.", "GIT_CONFIG_GLOBAL="+os.DevNull)
	var log strings.Builder
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, &log)
	}
	if want := "redlatch v0.8.0,"; !strings.HasPrefix(string(out), want) {
		t.Errorf("got %q, want a text that begins with %q", out, want)
	}
}
