package status

import (
	"bytes"
	"io"
)

// writeLines calls line for each index below n, and writes the text to out in large blocks. Each block consists of whole
// lines, as terminal.NewWriter requires. writeLines stops at the first error.
func writeLines(out io.Writer, n int, line func(lines io.Writer, i int)) error {
	const blockSize = 32 << 10
	var block bytes.Buffer
	for i := range n {
		if line(&block, i); block.Len() >= blockSize || i == n-1 {
			if _, err := block.WriteTo(out); err != nil {
				return err
			}
		}
	}
	return nil
}
