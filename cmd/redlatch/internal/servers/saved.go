package servers

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	xunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/redlatch/redlatch/internal/display"
)

const byteOrderMark = '\ufeff'

// isBlank reports whether r is a space, a line break, or an invisible character that editors add.
func isBlank(r rune) bool { return unicode.IsSpace(r) || r == byteOrderMark || r == '\u200b' }

// Trim removes the spaces, the line breaks, the byte order mark and the quotes around a value. Such characters remain
// when a program other than a shell reads a variable from a file.
func Trim(value string) string {
	return strings.TrimFunc(unquote(strings.TrimFunc(value, isBlank)), isBlank)
}

// unquote removes a pair of quotes around text, unless text contains further quotes of that kind.
func unquote(text string) string {
	for _, quotes := range [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}} {
		rest, opened := strings.CutPrefix(text, quotes[0])
		if inner, after, closed := strings.Cut(rest, quotes[1]); opened && closed && after == "" {
			return inner
		}
	}
	return text
}

// readText returns the text of a file, without its byte order mark. A file with the mark of UTF-16, which is the default
// of Windows PowerShell, becomes UTF-8. All other bytes remain as they are, because a password need not be valid UTF-8.
func readText(name string) (string, error) {
	saved, err := readFile(name)
	if err != nil {
		return "", err
	}
	text, _, err := transform.String(xunicode.BOMOverride(transform.Nop), saved)
	switch {
	case err != nil:
		return "", err
	case strings.Contains(text, "\x00"):
		return "", fmt.Errorf("%s contains NUL bytes, like a binary file or UTF-16 without a byte order mark: "+
			"save text in UTF-8, and convert a binary certificate or key to PEM", display.Text(name))
	case strings.Contains(text, replacement) && !strings.Contains(saved, replacement):
		return "", fmt.Errorf("%s has the byte order mark of UTF-16, but is not valid UTF-16: save it as text in UTF-8", display.Text(name))
	}
	return text, nil
}

// replacement is what the decoder writes in place of invalid UTF-16, for which it returns no error.
const replacement = string(unicode.ReplacementChar)

// maxFileSize is many times the size of the certificate authorities of a system.
const maxFileSize = 16 << 20

// readFile returns the content of a file with a password, a key or certificates. A user might have passed the secret in
// place of the name, so an error contains the name only if the file or its directory exists.
func readFile(name string) (string, error) {
	name = fileName(name)
	file, err := os.Open(name)
	if failed := new(fs.PathError); errors.As(err, &failed) {
		if isPath(name) {
			return "", fmt.Errorf("open %s: %w", display.Text(name), failed.Err)
		}
		return "", fmt.Errorf("%w: use the name of a file, not its content", failed.Err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxFileSize+1))
	if len(text) > maxFileSize {
		return "", fmt.Errorf("%s is larger than %d MiB: use another file", display.Text(name), maxFileSize>>20)
	}
	return string(text), err
}

// fileName returns name, or the result of [Trim] if no file has that name.
func fileName(name string) string {
	if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return Trim(name)
	}
	return name
}

// isPath reports whether name is an existing file, or is in an existing directory that a password would not name.
func isPath(name string) bool {
	if _, err := os.Lstat(name); err == nil {
		return true
	}
	dir := filepath.Dir(name)
	_, err := os.Stat(dir)
	return err == nil && strings.Trim(dir, `./\`) != ""
}
