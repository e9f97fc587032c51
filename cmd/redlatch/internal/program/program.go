//go:build unix

// Package program finds and starts a program as execvp(3) does. If the program cannot be run, the error names the cause.
package program

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/redlatch/redlatch/internal/display"
)

// Shell is the name of the shell. [Find] also looks for the shell in the system's directories if PATH omits them.
const Shell = "sh"

// systemPath is used if PATH is empty or not set.
const systemPath = "/usr/local/bin:/usr/bin:/bin"

// A Program is a file to run, with its arguments.
type Program struct {
	path string
	args []string // begins with the name that the user has given
}

// Find returns the program that args[0] names. A name with a slash is a path, and its file need not exist until the
// program starts. An error matches [exec.ErrNotFound], unless the name is empty.
func Find(args []string) (Program, error) {
	name := args[0]
	if name == "" {
		return Program{}, errors.New("its name is empty")
	}
	if strings.Contains(name, "/") {
		return Program{name, args}, nil
	}
	directories := filepath.SplitList(cmp.Or(os.Getenv("PATH"), systemPath))
	if name == Shell {
		directories = append(directories, filepath.SplitList(systemPath)...)
	}
	var denied string
	for _, directory := range directories {
		path := cmp.Or(directory, ".") + "/" + name
		if _, err := exec.LookPath(path); err == nil {
			return Program{path, args}, nil
		}
		if denied == "" && isFile(path) {
			denied = path
		}
	}
	return Program{}, fmt.Errorf("%s: %w%s", display.Text(name), exec.ErrNotFound, adviceOnName(name, denied))
}

// adviceOnName returns the end of the message for a name that was not found. The second argument is a file with that
// name that lacks the permission to run, or "".
func adviceOnName(name, denied string) string {
	switch {
	case denied != "":
		return ": " + display.Text(denied) + " is not executable: use chmod +x"
	case strings.HasSuffix(name, "\r"):
		return ": the name ends with a carriage return: save the calling script with LF line endings"
	case name == Shell:
		return ": this system has no shell: name a program, without -c"
	case isFile(name):
		return ": for the file in this directory, use " + display.Text("./"+name)
	case strings.ContainsAny(name, " =|;&<>"):
		return ": for a command line of the shell, use -c"
	case os.Getenv("PATH") == "":
		return ": PATH is not set, so redlatch has searched " + systemPath
	}
	return ""
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// Start passes a command to the function start, which must start the command and return the error of [exec.Cmd.Start].
// If the file is a script without a "#!" line, Start calls the function again, with a shell that runs the script.
func (p Program) Start(start func(*exec.Cmd) error) error {
	err := start(&exec.Cmd{Path: p.path, Args: p.args})
	if err == nil {
		return nil
	}
	if failure := (*fs.PathError)(nil); errors.As(err, &failure) {
		err = failure.Err
	}
	h := readHead(p.path)
	if errors.Is(err, syscall.ENOEXEC) && h.suitsShell() {
		shell, err := Find(append([]string{Shell, "--", p.path}, p.args[1:]...))
		if err != nil {
			return fmt.Errorf("%s has no #! line, and this system has no shell", display.Text(p.path))
		}
		return start(&exec.Cmd{Path: shell.path, Args: shell.args})
	}
	if cause := h.cause(err); cause != "" {
		return &startError{display.Text(p.path) + ": " + cause, err}
	}
	return fmt.Errorf("%s: %w%s", display.Text(p.path), err, adviceOnPath(p.path, err))
}

// adviceOnPath returns the end of the message for a file that does not start because of err.
func adviceOnPath(path string, err error) string {
	info, missing := os.Stat(path)
	switch {
	case missing != nil && errors.Is(err, fs.ErrNotExist) && strings.ContainsAny(path, " \r"):
		return adviceOnName(path, "")
	case missing != nil || !errors.Is(err, fs.ErrPermission):
		return ""
	case info.IsDir():
		return ": it is a directory"
	case info.Mode().IsRegular() && info.Mode()&0o111 == 0:
		return ": the file is not executable: use chmod +x"
	}
	return ""
}

// A startError replaces the misleading text of an error of the system.
type startError struct {
	text string
	err  error
}

func (e *startError) Error() string { return e.text }
func (e *startError) Unwrap() error { return e.err }

// Advice returns the likely cause of the exit status of the program, or "". An interpreter such as env starts despite a
// carriage return in the "#!" line, and then fails with an obscure message.
func (p Program) Advice(status int) string {
	const failure, misuse, notFound = 1, 2, 127 // the statuses of bash, dash and env
	if status != failure && status != misuse && status != notFound {
		return ""
	}
	if h := readHead(p.path); h.hasShebang() && h.hasCRLF() {
		return display.Text(p.path) + ": " + causeCRLF
	}
	return ""
}
