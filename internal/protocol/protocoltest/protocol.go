package protocoltest

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strconv"
	"strings"
)

// These limits for the size of a command are the same as in Redis.
const (
	maxWords = 1 << 20
	maxBytes = 512 << 20
)

// readCommand reads a command and returns its name and arguments. Like Redis, it accepts an empty
// command. It allocates memory as the arguments arrive, rather than trusting the announced number
// of arguments.
func readCommand(r *bufio.Reader) ([]string, error) {
	n, err := readLength(r, '*')
	if err != nil || n > maxWords {
		return nil, errMalformed
	}
	var args []string
	for range n {
		size, err := readLength(r, '$')
		if err != nil || size < 0 || size > maxBytes {
			return nil, errMalformed
		}
		var arg bytes.Buffer
		arg.Grow(min(size+2, 4<<10))
		if _, err := io.CopyN(&arg, r, int64(size+2)); err != nil {
			return nil, err
		}
		args = append(args, string(arg.Bytes()[:size]))
	}
	return args, nil
}

var errMalformed = errors.New("malformed command")

// readLength reads a line that consists of the prefix and a number.
func readLength(r *bufio.Reader, prefix byte) (int, error) {
	line, err := r.ReadSlice('\n')
	if err != nil || line[0] != prefix {
		return 0, errMalformed
	}
	return strconv.Atoi(strings.TrimSpace(string(line[1:])))
}
