package compat

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/history"
)

// recipes is the directory with the programs of the README and the guides, and with the tests of those programs.
const recipes = "integration/recipes/"

// The recipes and examples of the last release compile with the working tree, and pass their tests. The functions that
// breaks.txt lists are left out, and each of them must fail when it is put back.
func TestReleasedPrograms(t *testing.T) {
	user := newUserModule(t)
	listed := programBreak.intended()
	functions := user.copyPrograms(listed)
	wantAgreement(t, func() []string {
		if err := user.test("./..."); err != nil {
			return []string{fmt.Sprintf("repair the break, or list the function in breaks.txt as %s DIR FUNCTION: %v", programBreak, err)}
		}
		return nil
	})
	wantAgreement(t, func() []string {
		var broken []string
		for _, function := range listed {
			user.copyPrograms(without(listed, []string{function}))
			dir, name, _ := strings.Cut(function, " ")
			if slices.Contains(functions, function) && user.test("-run=^"+name+"$", "./"+dir) != nil {
				broken = append(broken, function)
			}
		}
		return programBreak.stale(broken)
	})
}

// A userModule is a module of another project, which uses the working tree and cannot import its internal packages.
type userModule struct {
	t *testing.T
	version
}

// newUserModule returns a module without packages. It requires the other libraries that the recipes of the release use.
func newUserModule(t *testing.T) userModule {
	m := userModule{t, version{"user", t.TempDir()}}
	ownModules := regexp.MustCompile(`(?m)^.*` + regexp.QuoteMeta(rootModule) + `.*\n`)
	m.write("go.mod", "module user.example\n"+ownModules.ReplaceAllString(release.read(t, "integration/go.mod"), ""))
	m.write("go.sum", release.read(t, "integration/go.sum"))
	m.write("go.work.sum", today.read(t, "go.work.sum"))
	modules := history.Entries(today.goTool(t, "list", "-m", "-f", "{{.Dir}}"))
	m.goTool(t, append([]string{"work", "init", "."}, modules...)...)
	return m
}

// copyPrograms copies the recipes and the examples of the release, without the omitted functions. It returns all
// functions of those files. A function has the form "DIR NAME".
func (m userModule) copyPrograms(omitted []string) (functions []string) {
	must(m.t, fs.WalkDir(os.DirFS(release.dir), ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		isRecipe := strings.HasPrefix(file, recipes)
		if !isRecipe && !exampleFile.MatchString(entry.Name()) {
			return nil
		}
		text := release.read(m.t, file)
		if path.Ext(file) == ".go" {
			text = withoutFunctions(m.t, text, func(name string) bool {
				if !isRecipe && strings.HasPrefix(name, "Test") { // it can need the other test files of its package
					return true
				}
				function := path.Dir(file) + " " + name
				functions = append(functions, function)
				return slices.Contains(omitted, function)
			})
		}
		m.write(file, text)
		return nil
	}))
	for _, want := range []string{". Example", recipes + "report main"} {
		if !slices.ContainsFunc(functions, func(function string) bool { return strings.HasPrefix(function, want) }) {
			m.t.Fatalf("the release has no function %q: adjust the selection of its files", want)
		}
	}
	return functions
}

var exampleFile = regexp.MustCompile(`^example(_\w+)?_test\.go$`)

func (m userModule) write(file, text string) {
	file = filepath.Join(m.dir, file)
	must(m.t, os.MkdirAll(filepath.Dir(file), 0o700))
	must(m.t, os.WriteFile(file, []byte(text), 0o600))
}

// test runs go test. The error contains the failures.
func (m userModule) test(args ...string) error {
	out, err := output(m.dir, m.workspace(), "go", append([]string{"test", "-vet=off", "-count=1", "-timeout=4m"}, args...)...)
	if err != nil {
		return fmt.Errorf("%w%s", err, out)
	}
	return nil
}

// withoutFunctions removes the functions and methods that omit selects from the source of a file, and then the unused
// imports. The other code keeps its line numbers.
func withoutFunctions(t *testing.T, source string, omit func(name string) bool) string {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	must(t, err)
	text := []byte(source)
	erase := func(node ast.Node) {
		for i := node.Pos() - file.FileStart; i < node.End()-file.FileStart; i++ {
			if text[i] != '\n' {
				text[i] = ' '
			}
		}
	}
	var kept, erased []string // the qualifiers in both parts of the file
	for _, declaration := range file.Decls {
		if function, ok := declaration.(*ast.FuncDecl); ok && omit(function.Name.Name) {
			erase(function)
			erased = append(erased, qualifiers(function)...)
		} else {
			kept = append(kept, qualifiers(declaration)...)
		}
	}
	for _, spec := range file.Imports {
		if slices.Contains(without(erased, kept), importedName(t, spec)) {
			erase(spec)
		}
	}
	return string(text)
}

// qualifiers returns the identifiers that precede a dot in a declaration.
func qualifiers(declaration ast.Decl) (names []string) {
	for node := range ast.Preorder(declaration) {
		if selector, ok := node.(*ast.SelectorExpr); ok {
			if name, ok := selector.X.(*ast.Ident); ok {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

// packageName matches the usual name of a package in its import path, as in go-redis/v9 and valkey-go.
var packageName = regexp.MustCompile(`(?:^|/)(?:go-)?(\w+)[^/]*(?:/v\d+)?$`)

func importedName(t *testing.T, spec *ast.ImportSpec) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	imported, err := strconv.Unquote(spec.Path.Value)
	must(t, err)
	return packageName.FindStringSubmatch(imported)[1]
}

func TestOmittedFunctionTakesItsImports(t *testing.T) {
	const source = `package p
		import ("fmt"; _ "embed"; "x.org/go-redis/v9"; "x.org/valkey-go"; other "x.org/y")
		func A() { fmt.Println(redis.A, valkey.A, other.A) }
		func B() { fmt.Println() }`
	text := withoutFunctions(t, source, func(name string) bool { return name == "A" })
	got := strings.Join(strings.Fields(text), " ")
	if want := `package p import ("fmt"; _ "embed"; ; ; ) func B() { fmt.Println() }`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
