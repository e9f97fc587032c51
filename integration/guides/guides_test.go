package guides

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// A guide is a page of the documentation.
type guide struct{ path, text string }

// guides returns all pages of the documentation.
func guides(t *testing.T) []guide {
	t.Helper()
	var all []guide
	for _, pattern := range []string{"../../*.md", "../../docs/*.md", "../../docs/*/*.md", "../../integration/lab/*.md"} {
		paths, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, guide{path, string(text)})
		}
	}
	if len(all) < 10 {
		t.Fatalf("found only %d pages", len(all))
	}
	return all
}

// Code in the guides is a copy of code that is compiled and tested. A comment above each copy names the source:
//
//	This is NAME in PATH         the body of a function
//	This is func NAME in PATH    the whole function, or a variable with var instead of func
//	This is the code of PATH     the file without its imports
//	This is all of PATH          the file
func TestCodeInGuides(t *testing.T) {
	comment := regexp.MustCompile(`<!-- This is ((?:func |var )?)(\w+|the code|all) (?:in|of) (\S+)\. -->\n$`)
	for _, g := range guides(t) {
		before, rest, found := strings.Cut(g.text, "```go\n")
		for ; found; before, rest, found = strings.Cut(rest, "```go\n") {
			code, after, _ := strings.Cut(rest, "```")
			rest = after
			source := comment.FindStringSubmatch(before)
			if source == nil {
				t.Errorf("%s shows code without a comment that names its source:\n%s", g.path, code)
				continue
			}
			want, err := codeOf(filepath.Join("../..", source[3]), source[2], source[1] != "")
			if err != nil {
				t.Errorf("%s: %v", g.path, err)
			} else if code != want {
				t.Errorf("%s shows\n%s\nand %s in %s is\n%s", g.path, code, source[2], source[3], want)
			}
		}
	}
}

// codeOf returns a declaration from a Go file. If the argument whole is false, codeOf returns only the body of the
// function. If name is "all", it returns the whole file. If name is "the code", it returns everything after the
// imports.
func codeOf(path, name string, whole bool) (string, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	if name == "all" {
		return string(source), nil
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.ParseComments)
	if err != nil {
		return "", err
	}
	if name == "the code" {
		imports := file.Decls[0].End()
		return strings.TrimLeft(string(source[files.Position(imports).Offset:]), "\n"), nil
	}
	between := func(from, to token.Pos) string {
		return string(source[files.Position(from).Offset:files.Position(to).Offset])
	}
	for _, declaration := range file.Decls {
		switch d := declaration.(type) {
		case *ast.FuncDecl:
			switch {
			case d.Name.Name != name:
			case whole:
				return between(d.Pos(), d.End()) + "\n", nil
			default:
				return strings.ReplaceAll(between(d.Body.Lbrace+1, d.Body.Rbrace), "\n\t", "\n")[1:], nil
			}
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				if v, ok := spec.(*ast.ValueSpec); ok && v.Names[0].Name == name {
					return between(d.Pos(), d.End()) + "\n", nil
				}
			}
		}
	}
	return "", fmt.Errorf("%s has no %s", path, name)
}

// Links within the project lead to files and headings that exist.
func TestLinksInGuides(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)\s]+)\)`)
	headings := make(map[string]string) // the anchors of each file
	all := guides(t)
	for _, g := range all {
		headings[filepath.Clean(g.path)] = anchors(g.text)
	}
	for _, g := range all {
		for _, found := range link.FindAllStringSubmatch(g.text, -1) {
			target := found[1]
			if strings.Contains(target, "://") {
				continue
			}
			path, heading, _ := strings.Cut(target, "#")
			file := filepath.Clean(g.path)
			if path != "" {
				file = filepath.Join(filepath.Dir(g.path), path)
			}
			if _, err := os.Stat(file); err != nil {
				t.Errorf("%s links to %s: %v", g.path, target, err)
			} else if heading != "" && !strings.Contains(headings[file], "#"+heading+"\n") {
				t.Errorf("%s links to %s, which has no such heading", g.path, target)
			}
		}
	}
}

// The guides mention only code that exists. If the text of a link is an identifier, the link leads to the Go file that
// declares the identifier. Every test that a guide mentions exists in this repository.
func TestNamesInGuides(t *testing.T) {
	link := regexp.MustCompile("\\[`([\\w.]+)`\\]\\(([^):\\s]+\\.go)\\)") // a target with a colon is a URL
	mentioned := regexp.MustCompile("`(Test\\w+)`")
	tests := testNames(t)
	for _, g := range guides(t) {
		for _, found := range link.FindAllStringSubmatch(g.text, -1) {
			name, path := found[1], filepath.Join(filepath.Dir(g.path), found[2])
			source, err := os.ReadFile(path)
			if err != nil {
				t.Errorf("%s: %v", g.path, err)
			} else if !declares(string(source), name) {
				t.Errorf("%s links to %s for %s, which is not declared there", g.path, path, name)
			}
		}
		for _, found := range mentioned.FindAllStringSubmatch(g.text, -1) {
			if !tests[found[1]] {
				t.Errorf("%s mentions %s, which is not a test", g.path, found[1])
			}
		}
	}
}

// declares reports whether a Go file declares the given name. The name can be a package, function, type, variable or
// constant. A method has the form Type.Method.
func declares(source, name string) bool {
	kind := `(package|func|type|var|const) `
	if receiver, method, ok := strings.Cut(name, "."); ok {
		kind, name = `func \(\w+ \*?`+receiver+`\) `, method
	}
	return regexp.MustCompile(`(?m)^` + kind + name + `\b`).MatchString(source)
}

// testNames returns the names of all tests in the repository.
func testNames(t *testing.T) map[string]bool {
	t.Helper()
	function := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	names := make(map[string]bool)
	err := filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, found := range function.FindAllStringSubmatch(string(source), -1) {
			names[found[1]] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// anchors returns the anchors that GitHub creates for the headings of a page, such as #quick-start. Each anchor is on a
// separate line.
func anchors(text string) string {
	var all strings.Builder
	code := false
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "```") {
			code = !code
		}
		if title, ok := strings.CutPrefix(strings.TrimLeft(line, "#"), " "); ok && !code && line[0] == '#' {
			title = regexp.MustCompile(`[^\p{L}\p{N}_ -]`).ReplaceAllString(strings.ToLower(strings.TrimSpace(title)), "")
			all.WriteString("#" + strings.ReplaceAll(title, " ", "-") + "\n")
		}
	}
	return all.String()
}

// With the first ACL rule in docs/operating.md, a tenant cannot use or change the locks of another tenant.
func TestTenantsInGuide(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		for _, tenant := range []string{"a", "b"} {
			var args []any
			for _, word := range admin.RulesInGuide(t)[0] {
				word = strings.ReplaceAll(word.(string), "nightly-", tenant+"-")
				args = append(args, word)
			}
			admin.SetUser(t, s, tenant, args...)
		}
		a, b := app.UserLocker(t, s, "a"), app.UserLocker(t, s, "b")
		held := a.NewMutex("a-report", app.LongTimeout, redlatch.WithFence())
		app.Lock(t, held)
		waits := make(chan error, 1)
		go func() {
			waits <- a.Do(suite.Context(t), "a-report", func(context.Context) error { return nil }, app.LongTimeout)
		}()
		queue, counter := "a-report:redlatch:{a-report}:queue", "a-report:redlatch:{a-report}:fence"
		expect.Eventually(t, "a client waits", func() bool { return admin.Do(t, s, "ZCARD", queue) == int64(1) })

		if err := b.NewMutex("a-report", app.LongTimeout).TryLock(t.Context()); !errors.Is(err, redlatch.ErrConfig) {
			t.Errorf("TryLock by the other tenant: got %v, want ErrConfig", err)
		}
		conn, err := redis.Dial("tcp", s.Addr(), redis.DialUsername("b"), redis.DialPassword("password"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		for _, command := range [][]any{
			{"GET", "a-report"}, {"DEL", "a-report"}, {"SET", "a-report", "x"}, {"PEXPIRE", "a-report", 1}, {"EVAL", "return 1", 1, "a-report"},
			{"EVAL", "return redis.call('DEL', 'a-report')", 0}, {"ZRANGE", queue, 0, -1}, {"DEL", queue}, {"DEL", counter}, {"SET", counter, "1 a"},
			{"SET", "{redlatch}:guard", "x"}, {"PUBSUB", "CHANNELS"}, {"KEYS", "*"}, {"SCAN", 0}, {"FLUSHALL"}, {"CLIENT", "LIST"}, {"ACL", "LIST"}, {"CONFIG", "GET", "*"},
		} {
			if reply, err := conn.Do(command[0].(string), command[1:]...); err == nil || !strings.Contains(err.Error(), "NOPERM") && !strings.Contains(err.Error(), "can't access") && !strings.Contains(err.Error(), "No permissions") {
				t.Errorf("the other tenant sends %v: got %v, %v, want NOPERM", command, reply, err)
			}
		}
		app.Lock(t, b.NewMutex("b-report", app.LongTimeout, redlatch.WithFence()))
		app.Unlock(t, held)
		if err := <-waits; err != nil {
			t.Error(err)
		}
	})
}

// A user with the permissions in docs/operating.md can use all features of locks.
func TestUserInGuide(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		admin.Do(t, s, "ACL", "LOG", "RESET")
		admin.SetUserInGuide(t, s)
		l := app.UserLocker(t, s, "locks")
		report := l.With(app.LongTimeout).Check(t.Context(), "nightly-*")
		for what, ability := range map[string]check.Ability{
			"locks": report.Nodes[0].Locks, "wait queue": report.Nodes[0].Queue, "notifications": report.Nodes[0].Notifications,
			"fences": report.Nodes[0].Fences, "the guard": report.Nodes[0].Guard,
		} {
			if ability.State != check.AbilityYes {
				t.Errorf("%s: %v", what, ability)
			}
		}
		if got := report.Nodes[0].Protection; got.Kind != check.ProtectionPause {
			t.Errorf("got the protection %v, want the default pause", got)
		}
		first, second := l.NewMutex("nightly-report", app.LongTimeout, redlatch.WithFence()), l.NewMutex("nightly-report", app.LongTimeout)
		app.Lock(t, first)
		done := make(chan error, 1)
		go func() { done <- second.Lock(suite.Context(t)) }()
		expect.Eventually(t, "the second client waits", func() bool {
			return admin.Do(t, s, "ZCARD", "nightly-report:redlatch:{nightly-report}:queue") == int64(1)
		})
		app.Extend(t, first)
		app.Unlock(t, first)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		app.Unlock(t, second)
		for _, entry := range admin.Do(t, s, "ACL", "LOG").([]any) {
			refused, err := redis.StringMap(entry.([]any)[2:10], nil) // the other fields are not all strings
			if s.Redis60() && refused["object"] == "{nightly-report}:redlatch-fence" {
				continue // this version cannot tell a script in advance that the optional counter of stored format 1 is denied
			}
			if err != nil || strings.TrimSuffix(refused["object"], "|get") != "config" { // Check tries this command, but does not need it
				t.Errorf("the server has rejected a command of the user: %v, %v", refused, err)
			}
		}
	})
}
