//go:build unix

package program

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"github.com/redlatch/redlatch/internal/display"
)

// A head is the beginning of a program's file, from which the system decides how to run the file.
type head struct {
	readable bool
	line     string // the first line, without the newline
}

const (
	headSize  = 1024
	causeCRLF = "the script has Windows line endings (CRLF): save it with LF line endings"
)

// IsScript reports whether a file begins with a "#!" line.
func IsScript(path string) bool { return readHead(path).hasShebang() }

func readHead(path string) head {
	if !isFile(path) { // a pipe could block
		return head{}
	}
	file, err := os.Open(path)
	if err != nil {
		return head{}
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, headSize))
	line, _, _ := strings.Cut(string(text), "\n")
	return head{err == nil, line}
}

func (h head) hasShebang() bool { return strings.HasPrefix(h.line, "#!") }
func (h head) hasCRLF() bool    { return strings.HasSuffix(h.line, "\r") }
func (h head) isBinary() bool   { return strings.Contains(h.line, "\x00") }

// hasBOM reports whether the file begins with the byte order mark of UTF-8 or UTF-16.
func (h head) hasBOM() bool {
	return strings.HasPrefix(h.line, "\ufeff") || strings.HasPrefix(h.line, "\xff\xfe") || strings.HasPrefix(h.line, "\xfe\xff")
}

// suitsShell reports whether a shell may run the file. A shell continues after a line that it cannot understand, so it
// must not receive a damaged script, or a script in another language.
func (h head) suitsShell() bool {
	return h.readable && !h.hasShebang() && !h.hasBOM() && !h.hasCRLF() && !h.isBinary()
}

// cause returns the defect of the file that explains an error of execve(2), or "".
func (h head) cause(err error) string {
	missing, malformed := errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOEXEC)
	interpreter := ""
	if words := strings.Fields(strings.TrimPrefix(h.line, "#!")); h.hasShebang() && len(words) > 0 {
		interpreter = words[0]
	}
	switch {
	case !h.readable:
		return ""
	case errors.Is(err, fs.ErrPermission) && interpreter != "":
		if _, err := exec.LookPath(interpreter); !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EISDIR) {
			return ""
		}
	case !missing && !malformed:
		return ""
	case h.hasBOM():
		return "the script begins with a byte order mark (BOM): save it as UTF-8 without a BOM"
	case h.isBinary() && missing:
		return "the dynamic loader of the program is missing: build the program for the C library of this system"
	case h.isBinary():
		return "exec format error: the file is not a program for this system and processor"
	case h.hasCRLF():
		return causeCRLF
	case !h.hasShebang():
		return ""
	case interpreter == "":
		return "the #! line names no interpreter: use #!/bin/sh"
	case !isFile(interpreter):
		return "the interpreter " + display.Text(interpreter) + " in the #! line does not exist"
	}
	return "the interpreter " + display.Text(interpreter) + " in the #! line cannot be run: " + err.Error()
}
