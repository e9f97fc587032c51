package suite

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestLeaveOut(t *testing.T) {
	reason := errors.New("TestCluster needs more")
	for _, test := range []struct {
		ci, docker string
		err        error
		report     string
	}{
		{report: "integration/suite: Left out: TestCluster needs more\n"},
		{ci: "true", err: reason},
		{docker: "require", err: reason},
	} {
		file := filepath.Join(t.TempDir(), "report")
		Must(t, os.WriteFile(file, nil, 0o600))
		t.Setenv(reportVariable, file)
		t.Setenv("CI", test.ci)
		t.Setenv("REDLATCH_DOCKER", test.docker)
		if err := leaveOut(nil); err != nil {
			t.Errorf("%+v: got %v without skipped tests, want nil", test, err)
		}
		err := leaveOut(reason)
		report, _ := os.ReadFile(file)
		if !errors.Is(err, test.err) || string(report) != test.report {
			t.Errorf("%+v: got %v and the report %q", test, err, report)
		}
	}
}
