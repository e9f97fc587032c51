package suite

import (
	"fmt"
	"os"
	"path/filepath"
)

// reportVariable is the name of an environment variable, which can name a file for the lines of [Report].
const reportVariable = "REDLATCH_INTEGRATION_REPORT"

// Report prints a line that the user must see even if all tests pass. The line begins with the name of the package.
//
// If go test has package arguments, it hides the output of packages that pass. The Makefile therefore names a
// file in REDLATCH_INTEGRATION_REPORT, and prints that file at the end. Report then appends the line to the file.
func Report(format string, args ...any) {
	dir, _ := os.Getwd() // go test runs each package in its directory
	line := fmt.Sprintf("integration/%s: %s\n", filepath.Base(dir), fmt.Sprintf(format, args...))
	file, err := os.OpenFile(os.Getenv(reportVariable), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil { // the variable is not set, or its file is missing
		fmt.Print(line)
		return
	}
	defer file.Close()
	file.WriteString(line)
}
