package guides

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// repository contains the files of the project, by their paths from its root.
var repository = os.DirFS("../..")

// designSection returns the text below a heading of the design.
func designSection(t *testing.T, heading string) string {
	t.Helper()
	page, err := fs.ReadFile(repository, "docs/design.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(page), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("the design has no heading %q", heading)
	}
	section, _, _ := strings.Cut(rest, "\n## ")
	return section
}

// A step is a link of the design to a function.
type step struct{ name, file string }

// stepsOf returns the functions that a section of the design names, and checks that their files declare them.
func stepsOf(t *testing.T, heading string) (steps []step) {
	t.Helper()
	link := regexp.MustCompile("\\[`([\\w.]+)`\\]\\(\\.\\./([^)]+\\.go)\\)")
	for _, found := range link.FindAllStringSubmatch(designSection(t, heading), -1) {
		s := step{name: found[1], file: found[2]}
		source, err := fs.ReadFile(repository, s.file)
		if err != nil {
			t.Fatal(err)
		}
		if !declares(string(source), s.name) {
			t.Errorf("%s does not declare %s", s.file, s.name)
		}
		steps = append(steps, s)
	}
	return steps
}

// Each function that the design names on the path of a Lock exists, and stands in the main file of its package.
func TestPathOfALockInDesign(t *testing.T) {
	steps := stepsOf(t, "One Lock")
	if len(steps) == 0 || steps[0].name != "Mutex.Lock" {
		t.Fatalf("got the steps %q, want a path that begins with Mutex.Lock", steps)
	}
	for _, s := range steps {
		if want := mainFileOf(path.Dir(s.file)); s.file != want {
			t.Errorf("%s stands in %s, want %s", s.name, s.file, want)
		}
	}
}

func TestPathOfARenewalInDesign(t *testing.T) {
	steps := stepsOf(t, "One renewal")
	if !slices.Contains(steps, step{"Lease.Extend", "internal/lock/lease/extend.go"}) {
		t.Errorf("got the steps %q, want a path through Lease.Extend", steps)
	}
}

// The design says that only one file of the engine reads the settings of the drop-in.
func TestPolicyInDesign(t *testing.T) {
	readers := slices.DeleteFunc(filesWith(t, ".Redsync."), func(file string) bool {
		inEngine := path.Dir(file) == "." || strings.HasPrefix(file, "internal/lock/")
		return !inEngine || strings.HasSuffix(file, "_test.go")
	})
	if want := []string{"internal/lock/lease/policy.go"}; !slices.Equal(readers, want) {
		t.Errorf("the files %q read the settings of the drop-in, want only %q", readers, want)
	}
}

// The design tells when a waiter asks again, for each way in which that waiter can learn that the lock is free.
func TestCuesOfAWaiterInDesign(t *testing.T) {
	source, err := fs.ReadFile(repository, "internal/lock/line/view.go")
	if err != nil {
		t.Fatal(err)
	}
	declared := firstGroups(`(?m)^\t(by[A-Z]\w+) `, string(source))
	listed := firstGroups("(?m)^\\| `(by\\w+)` ", designSection(t, "One contended Lock"))
	if len(declared) == 0 || !slices.Equal(listed, declared) {
		t.Errorf("the design lists the cues %q, want %q", listed, declared)
	}
}

// firstGroups returns the first group of each match of the pattern in text, in sorted order.
func firstGroups(pattern, text string) (groups []string) {
	for _, found := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, found[1])
	}
	slices.Sort(groups)
	return groups
}

// mainFileOf returns the file that a reader of the package in dir opens first.
func mainFileOf(dir string) string {
	if dir == "." {
		return "mutex.go"
	}
	return path.Join(dir, path.Base(dir)+".go")
}

// The design lists exactly the files in which a comment says that exclusion depends on a line.
func TestFilesOfExclusionInDesign(t *testing.T) {
	link := regexp.MustCompile(`\]\(\.\./([^)]+\.go)\)`)
	var listed []string
	rows := regexp.MustCompile(`(?m)^\|.*`).FindAllString(designSection(t, "Files on which exclusion depends"), -1)
	for _, found := range link.FindAllStringSubmatch(strings.Join(rows, "\n"), -1) {
		listed = append(listed, found[1])
	}
	marked := filesWith(t, "// Exclusion: ")
	for _, file := range marked {
		if !slices.Contains(listed, file) {
			t.Errorf("%s has a comment about exclusion, but the design does not list that file", file)
		}
	}
	for _, file := range listed {
		if !slices.Contains(marked, file) {
			t.Errorf("the design lists %s, but that file has no comment about exclusion", file)
		}
	}
}

// filesWith returns the Go files of the product that contain the text.
func filesWith(t *testing.T, text string) (files []string) {
	t.Helper()
	err := fs.WalkDir(repository, ".", func(file string, _ fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case file == "integration", file == "bin":
			return fs.SkipDir
		case path.Ext(file) != ".go":
			return nil
		}
		source, err := fs.ReadFile(repository, file)
		if strings.Contains(string(source), text) {
			files = append(files, file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
