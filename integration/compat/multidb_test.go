package compat

import (
	"os"
	"path"
	"path/filepath"
	"testing"
)

// The modules require versions of go-redis that lack the MultiDBClient, so its tests run in a module of their own.
func TestMultiDBClient(t *testing.T) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/multidb")))
	edit := []string{"mod", "edit", "-require", "github.com/redis/go-redis/v9@v9.24.1", "-require", "github.com/alicebob/miniredis/v2@v2.40.0"}
	for _, module := range today.modules(t) {
		edit = append(edit, "-replace", path.Join(rootModule, module)+"="+filepath.Join(today.dir, module))
	}
	for _, args := range [][]string{{"mod", "init", "multidb"}, edit, {"test", "."}} {
		_, err := output(dir, []string{"GOWORK=off", "GOFLAGS=-buildvcs=false -mod=mod"}, "go", args...)
		must(t, err)
	}
}
