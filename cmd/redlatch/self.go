package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
)

// ownProgram returns the path of this program, so that it can start its helper processes.
func ownProgram() (string, error) {
	if path, err := os.Executable(); err == nil {
		return path, nil
	}
	// Linux needs /proc for that path. Without it, repeat the search of the caller, even in the current directory.
	path, err := exec.LookPath(os.Args[0])
	if err != nil && !errors.Is(err, exec.ErrDot) {
		return "", errors.New("redlatch cannot find its own program: mount /proc, or call redlatch by its path")
	}
	return filepath.Abs(path)
}
