package redsync

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const (
	redsyncPath = "github.com/go-redsync/redsync/v4"
	dropinPath  = "github.com/redlatch/redlatch/redsync"
)

// replaced lists the redsync packages that have a drop-in replacement. The paths are relative to redsync's root
// package.
var replaced = []string{"", "/redis", "/redis/redigo", "/redis/goredis/v8", "/redis/goredis/v9", "/redis/rueidis"}

// additions lists the names that the drop-in replacement exports but redsync does not.
var additions = []string{
	"func WithRedlatch(option github.com/redlatch/redlatch.Option) Option",
	"method (*ErrNodeTaken) Is(target error) bool",
	"method (*ErrTaken) Is(target error) bool",
	"method (*Mutex) Redlatch() *github.com/redlatch/redlatch.Mutex",
	"method (*Redsync) Redlatch() *github.com/redlatch/redlatch.Locker",
}

// The drop-in replacement exports the same names as redsync, with the same types, and a few additional names. The test
// fails if a new version of redsync exports a name that the drop-in replacement lacks.
func TestExportedNamesMatchRedsync(t *testing.T) {
	load := loader(t)
	var added []string
	for _, path := range replaced {
		theirs, ours := exported(t, load, redsyncPath+path), exported(t, load, dropinPath+path)
		for _, line := range theirs {
			if !slices.Contains(ours, line) {
				t.Errorf("%s lacks\n%s", dropinPath+path, line)
			}
		}
		for _, line := range ours {
			// Each driver adds NewBatchingPool, with the type of its NewPool.
			if !slices.Contains(theirs, strings.Replace(line, "func NewBatchingPool(", "func NewPool(", 1)) {
				added = append(added, line)
			}
		}
	}
	slices.Sort(added)
	if !slices.Equal(added, additions) {
		t.Errorf("the drop-in adds\n%s\nwant\n%s", strings.Join(added, "\n"), strings.Join(additions, "\n"))
	}
}

// loader returns an importer for the packages of redsync and of its drop-in replacement. The importer reads the files
// that the go command has compiled.
func loader(t *testing.T) types.Importer {
	t.Helper()
	args := []string{"list", "-export", "-deps", "-json=ImportPath,Export"}
	for _, path := range replaced {
		args = append(args, redsyncPath+path, dropinPath+path)
	}
	list := exec.Command("go", args...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	files := make(map[string]string)
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var p struct{ ImportPath, Export string }
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		files[p.ImportPath] = p.Export
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(files[path])
	})
}

// exported returns a line for each exported name and method of a package. The lines contain redsync's import path even
// if the package is the drop-in replacement, so that a test can compare the lines of both packages.
func exported(t *testing.T, load types.Importer, path string) []string {
	t.Helper()
	p, err := load.Import(path)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	add := func(format string, args ...any) {
		line := strings.ReplaceAll(fmt.Sprintf(format, args...), dropinPath, redsyncPath)
		// In the drop-in replacement, the type Pool for redigo is an alias for a type of redlatch's driver.
		lines = append(lines, strings.ReplaceAll(line, "github.com/redlatch/redlatch/pool/redigo", redsyncPath+"/redis/redigo"))
	}
	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		named, isType := object.(*types.TypeName)
		if !isType {
			add("%s", types.ObjectString(object, types.RelativeTo(p)))
			lines[len(lines)-1] = strings.ReplaceAll(lines[len(lines)-1], redsyncPath+".", "")
			continue
		}
		T := types.Unalias(named.Type())
		add("type %s %s", name, shape(T.Underlying()))
		for _, receiver := range []types.Type{T, types.NewPointer(T)} {
			methods := types.NewMethodSet(receiver)
			for i := range methods.Len() {
				if m := methods.At(i).Obj(); m.Exported() {
					star := ""
					if receiver != T {
						star = "*"
					}
					add("method (%s%s) %s%s", star, name, m.Name(), strings.TrimPrefix(types.TypeString(m.Type(), nil), "func"))
				}
			}
		}
	}
	return lines
}

// shape describes a type. The description of a struct contains only its exported fields.
func shape(t types.Type) string {
	s, ok := t.(*types.Struct)
	if !ok {
		return types.TypeString(t, nil)
	}
	var fields []string
	for i := range s.NumFields() {
		if f := s.Field(i); f.Exported() {
			fields = append(fields, f.Name()+" "+types.TypeString(f.Type(), nil))
		}
	}
	return "struct{" + strings.Join(fields, "; ") + "}"
}
