package job

import (
	"os"
	"os/exec"
	"testing"
)

// A search has read a step while su was alive, and su has ended before the search could read it too.
func TestRefreshOrphans(t *testing.T) {
	su, step := exec.Command("true"), exec.Command("sleep", "600")
	if err := su.Run(); err != nil {
		t.Fatal(err)
	}
	if err := step.Start(); err != nil {
		t.Fatal(err)
	}
	defer step.Wait()
	defer step.Process.Kill()

	processes := []process{{identity: identity{pid: step.Process.Pid}, parent: su.Process.Pid}}
	refreshOrphans(processes)
	if got := processes[0].parent; got != os.Getpid() {
		t.Errorf("got the parent %d, want this process, %d", got, os.Getpid())
	}
}
