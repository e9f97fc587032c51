package servers

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"
	"unicode/utf16"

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

// decode returns the content of a text file as UTF-8 without a byte order mark. The file can be in UTF-16, which is the
// default of Windows PowerShell.
func decode(text string) string {
	var order binary.ByteOrder
	switch {
	case strings.HasPrefix(text, "\xff\xfe"), len(text) > 1 && text[0] != 0 && text[1] == 0:
		order = binary.LittleEndian
	case strings.HasPrefix(text, "\xfe\xff"), len(text) > 1 && text[0] == 0 && text[1] != 0:
		order = binary.BigEndian
	}
	if order != nil {
		var units []uint16
		for rest := []byte(text); len(rest) > 1; rest = rest[2:] {
			units = append(units, order.Uint16(rest))
		}
		text = string(utf16.Decode(units))
	}
	return strings.TrimPrefix(text, string(byteOrderMark))
}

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
