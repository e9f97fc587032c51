package compat

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const rootModule = "github.com/redlatch/redlatch"

// notImported lists the modules, of any version, that other projects do not import.
var notImported = []string{"cmd/redlatch", "integration", "bench", "fence/sqltest", "otel/example"}

// A user can upgrade some modules and keep the others. So the internal packages that a released module imports are
// as frozen as the exported API. The drivers of 0.1.0 use declarations that 0.2.0 has changed.
func TestReleasedModulesCompile(t *testing.T) {
	forEach(t, endsIfShort(laterReleases()), func(t *testing.T, release version) {
		modules := release.modules(t)
		for _, module := range modules {
			if module == "." {
				continue
			}
			upgrades := [][]string{{"."}}
			if strings.HasPrefix(module, "redsync/") {
				upgrades = append(upgrades, []string{".", "redsync"}, modules)
			}
			for _, upgraded := range upgrades {
				if err := release.inModule(t, module, upgraded, "go", "build", "./..."); err != nil {
					t.Errorf("%s does not compile with today's modules %q: %v", module, upgraded, err)
				}
			}
		}
	})
}

// modules returns the directories of the modules that other projects can import. The root module is ".".
func (v version) modules(t *testing.T) (dirs []string) {
	t.Helper()
	for _, module := range strings.Fields(v.goTool(t, "list", "-m")) {
		if dir := path.Join(".", strings.TrimPrefix(module, rootModule)); !slices.Contains(notImported, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// inModule runs a tool in a module of v. The upgraded modules come from the working tree, and the project's other
// modules come from v, whichever versions go.mod requires.
func (v version) inModule(t *testing.T, module string, upgraded []string, tool string, args ...string) error {
	t.Helper()
	temp := t.TempDir()
	for _, file := range []string{"go.mod", "go.sum"} {
		must(t, os.WriteFile(filepath.Join(temp, file), []byte(v.read(t, path.Join(module, file))), 0o600))
	}
	edit := []string{"mod", "edit"}
	for _, other := range v.modules(t) {
		from := v
		if slices.Contains(upgraded, other) {
			from = today
		}
		if other != module {
			edit = append(edit, "-replace", path.Join(rootModule, other)+"="+filepath.Join(from.dir, other))
		}
	}
	modfile := filepath.Join(temp, "go.mod")
	v.goTool(t, append(edit, modfile)...)
	env := []string{"GOWORK=off", goFlags("-mod=mod", "-modfile="+modfile)}
	_, err := output(filepath.Join(v.dir, module), env, tool, args...)
	return err
}
