package main

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
)

// A standby starts its helpers although an upgrade has removed its program, and ps shows their names.
func TestStandbyOutlivesItsProgram(t *testing.T) {
	helpers := map[string]map[string]string{
		"without a terminal": {"watchdog watchdog": "watchdog"},
		"in a terminal":      {"watchdog watchdog": "watchdog", "founder founder": "founder", "witness witness": "witness"},
	}
	for name, launch := range launchers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, sceneFiles)
			h.server.Set("job", "leader")
			launch(h, `mkdir old; cp $redlatch old/redlatch; old/redlatch run job sh work 2>stderr; echo $? >status`)
			h.await("the standby", func() bool { return h.server.Exists("job:redlatch:{job}:queue") })
			h.start("rm -r old; $redlatch break --yes --now job")
			h.awaitFile("began")
			h.await("the names of the helpers", func() bool { return maps.Equal(h.helperNames(), helpers[name]) })
			h.touch("finish")
			if status := h.number("status"); status != 0 {
				t.Errorf("got the status %d and %q, want 0", status, h.read("stderr"))
			}
		})
	}
}

// helperNames returns the names of the helper processes, by their command lines.
func (h *host) helperNames() map[string]string {
	names := make(map[string]string)
	for pid, line := range h.processes() {
		if strings.HasSuffix(line, " watchdog") || strings.HasSuffix(line, " founder") || strings.HasSuffix(line, " witness") {
			name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
			names[line] = strings.TrimSpace(string(name))
		}
	}
	return names
}
