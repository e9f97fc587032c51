package compat

import (
	_ "embed" // for go:embed
	"net/url"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/integration/internal/history"
)

// exceptions lists the incompatible changes since 0.1.0. No other release can have exceptions.
//
//go:embed testdata/api-0.1.0.txt
var exceptions string

// aliases lists the compatible changes since 0.1.0 that apidiff reports as incompatible.
//
//go:embed testdata/aliases-0.1.0.txt
var aliases string

// corrections lists the constants whose wrong value was corrected, which apidiff reports as incompatible.
//
//go:embed testdata/corrections.txt
var corrections string

func TestAPI(t *testing.T) {
	const tool = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f"
	_, err := output(programs, []string{"GOBIN=" + programs}, "go", "install", tool)
	must(t, err)
	compared := slices.Concat(releases[:1], endsIfShort(laterReleases())) // 0.2.0 covers the exceptions of 0.1.0
	forEach(t, compared, func(t *testing.T, release version) {
		allowed := correctedAfter(release)
		if release.first() {
			allowed = slices.Concat(allowed, history.Entries(exceptions), history.Entries(aliases))
		}
		changes := incompatibleChanges(t, filepath.Join(programs, "apidiff"), release)
		for _, change := range without(changes, allowed) {
			t.Errorf("incompatible change: %s", change)
		}
		for _, stale := range without(allowed, changes) {
			t.Errorf("stale exception, remove it from testdata: %s", stale)
		}
	})
}

// correctedAfter returns the messages of apidiff for the constants that are still wrong in a release.
func correctedAfter(release version) (messages []string) {
	for _, entry := range history.Entries(corrections) {
		if corrected, message, _ := strings.Cut(entry, " "); release.before(corrected) {
			messages = append(messages, message)
		}
	}
	return messages
}

// apidiff does not compare the members of a type that it reports as changed. The comparison with 0.2.0 covers all
// members of such types, except for those that only 0.1.0 has.
func TestMembersOfChangedTypes(t *testing.T) {
	for name, want := range map[string]reflect.Type{
		"Lines":   reflect.TypeFor[check.Ability](),
		"Listens": reflect.TypeFor[check.Ability](),
		"Denied":  reflect.TypeFor[[]string](),
	} {
		if field, _ := reflect.TypeFor[check.NodeReport]().FieldByName(name); field.Type != want {
			t.Errorf("NodeReport.%s: got the type %v, want %v", name, field.Type, want)
		}
	}
	if !reflect.TypeFor[redlatch.Option]().Implements(reflect.TypeFor[interface{ Apply(*redlatch.Mutex) }]()) {
		t.Error("Option.Apply was removed")
	}
}

func TestChangelogNamesExceptions(t *testing.T) {
	words := regexp.MustCompile(`\w+`)
	code := regexp.MustCompile("`+[^`]+`+").FindAllString(today.read(t, "CHANGELOG.md"), -1)
	named := words.FindAllString(strings.Join(code, " "), -1)
	for _, exception := range history.Entries(exceptions) {
		declaration, _, _ := strings.Cut(exception, ": ")
		parts := words.FindAllString(declaration, -1)
		if name := parts[len(parts)-1]; !slices.Contains(named, name) {
			t.Errorf("CHANGELOG.md does not mention `%s`: %s", name, exception)
		}
	}
}

// incompatibleChanges returns the messages of apidiff, each after the directory of its module.
func incompatibleChanges(t *testing.T, apidiff string, release version) (changes []string) {
	remaining := today.modules(t)
	for _, module := range release.modules(t) {
		if !slices.Contains(remaining, module) {
			changes = append(changes, module+": module removed")
			continue
		}
		export := func(v version) string {
			file := filepath.Join(programs, url.PathEscape(v.name+"/"+module)+".api")
			if !exists(file) {
				must(t, v.inModule(t, module, nil, apidiff, "-m", "-w", file, path.Join(rootModule, module)))
			}
			return file
		}
		report, err := output(programs, nil, apidiff, "-m", "-incompatible", export(release), export(today))
		must(t, err)
		for _, line := range history.Entries(report) {
			changes = append(changes, module+" "+strings.TrimPrefix(line, "- "))
		}
	}
	return changes
}

// without returns the distinct elements of all that are not in others, sorted.
func without(all, others []string) []string {
	distinct := slices.Compact(slices.Sorted(slices.Values(all)))
	return slices.DeleteFunc(distinct, func(s string) bool { return slices.Contains(others, s) })
}
