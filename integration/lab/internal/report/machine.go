package report

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
)

var (
	processorModel = regexp.MustCompile(`model name\s*: (.*)`)
	comparedModule = regexp.MustCompile(`^github\.com/(?:bsm|go-redsync|go-redis|gomodule|redis|valkey-io)/`)
)

// Machine describes the hardware, and the versions of Go, of the given server and of the other libraries.
func Machine(server string) string {
	hardware := fmt.Sprintf("%s/%s with %d cores", runtime.GOOS, runtime.GOARCH, runtime.NumCPU())
	info, _ := os.ReadFile("/proc/cpuinfo") // only Linux has this file
	if model := processorModel.FindSubmatch(info); model != nil {
		hardware += fmt.Sprintf(" (%s)", model[1])
	}
	versions := []string{runtime.Version(), server}
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, m := range build.Deps {
			if comparedModule.MatchString(m.Path) {
				versions = append(versions, strings.TrimPrefix(m.Path, "github.com/")+" "+m.Version)
			}
		}
	}
	return fmt.Sprintf("Servers and clients shared one machine: %s.\nVersions: %s.", hardware, strings.Join(versions, ", "))
}
