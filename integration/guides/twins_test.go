package guides

import (
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"
)

// cmdable is the only declaration that just one twin has.
const cmdable = `// Cmdable is the subset of valkeycompat.Cmdable that this package needs. Declaring it here avoids importing
// valkeycompat.
type Cmdable interface{ Client() valkey.Client }

`

// twinTranslations turn the source for rueidis into that for valkey-go, in each directory that contains such twins.
var twinTranslations = map[string]*strings.Replacer{
	"pool": strings.NewReplacer(
		"Package rueidis connects redlatch to Redis", "Package valkeygo connects redlatch to Valkey or Redis",
		"package rueidis", "package valkeygo",
		"github.com/redis/rueidis", "github.com/valkey-io/valkey-go",
		"rueidis.", "valkey.",
	),
	"redsync/redis": strings.NewReplacer(
		"Package rueidis", "Package valkeygo",
		"package rueidis", "package valkeygo",
		"github.com/redis/rueidis/rueidiscompat", "github.com/valkey-io/valkey-go",
		"github.com/redis/rueidis", "github.com/valkey-io/valkey-go",
		"pool/rueidis", "pool/valkeygo",
		"rueidiscompat.Cmdable", "Cmdable",
		"rueidis.", "valkeygo.",
		"// NewPool returns a pool", cmdable+"// NewPool returns a pool",
	),
}

// The drivers for rueidis and valkey-go have the same source, apart from the names. Run this test with -count=1, as make
// does: Go's cache ignores the files of other modules.
func TestTwinsHaveTheSameSource(t *testing.T) {
	for dir, translation := range twinTranslations {
		t.Run(dir, func(t *testing.T) {
			originals := sourceFiles(t, path.Join(dir, "rueidis"))
			twins := sourceFiles(t, path.Join(dir, "valkeygo"))
			if len(twins) != len(originals) {
				t.Fatalf("got the files %q, want one for each of %q", twins, originals)
			}
			for _, original := range originals {
				twin := strings.ReplaceAll(original, "rueidis", "valkeygo")
				translated := translation.Replace(readSource(t, original))
				if line, got, want := firstDifference(readSource(t, twin), translated); line > 0 {
					t.Errorf("%s:%d differs from %s: change both files, or twinTranslations\ngot  %q\nwant %q",
						twin, line, original, got, want)
				}
			}
		})
	}
}

// sourceFiles returns the Go files in dir, without the tests.
func sourceFiles(t *testing.T, dir string) []string {
	t.Helper()
	files, err := fs.Glob(repository, path.Join(dir, "*.go"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s: got %q, %v, want Go files", dir, files, err)
	}
	return slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_test.go") })
}

// readSource returns the text of a file, with the same line ends in every checkout.
func readSource(t *testing.T, file string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

// firstDifference returns the number of the first line in which a and b differ, and that line of each text. The number
// is 0 if the texts are equal, apart from empty lines at their ends.
func firstDifference(a, b string) (line int, inA, inB string) {
	for line = 1; a != b; line++ {
		inA, a, _ = strings.Cut(a, "\n")
		inB, b, _ = strings.Cut(b, "\n")
		if inA != inB {
			return line, inA, inB
		}
	}
	return 0, "", ""
}
