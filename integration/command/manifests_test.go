//go:build !short

package command

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/yaml"

	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// manifest returns the object of the given kind from a file in docs/kubernetes.
func manifest[T any](t *testing.T, file, kind string) (object T) {
	t.Helper()
	text, err := os.ReadFile("../../docs/kubernetes/" + file)
	if err != nil {
		t.Fatal(err)
	}
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		if strings.Contains(document, "\nkind: "+kind+"\n") {
			if err := yaml.Unmarshal([]byte(document), &object); err != nil {
				t.Fatal(err)
			}
			return object
		}
	}
	t.Fatalf("%s has no %s", file, kind)
	return object
}

func TestMigrationUsesServersOfManifest(t *testing.T) {
	set := manifest[appsv1.StatefulSet](t, "servers.yaml", "StatefulSet")
	var hosts []string
	for i := range *set.Spec.Replicas {
		hosts = append(hosts, fmt.Sprintf("%s-%d.%s:%d", set.Name, i, set.Spec.ServiceName, set.Spec.Template.Spec.Containers[0].Ports[0].ContainerPort))
	}
	variable := manifest[appsv1.Deployment](t, "migration.yaml", "Deployment").Spec.Template.Spec.InitContainers[0].Env[0]
	if got, want := variable.Name+"="+variable.Value, "REDLATCH_REDIS="+strings.Join(hosts, ","); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The command of the CronJob repeats a failed script, runs a successful one once, and succeeds in the other clusters.
func TestCronJobManifestRunsOnce(t *testing.T) {
	cron := manifest[batchv1.CronJob](t, "cronjob.yaml", "CronJob").Spec
	command := cron.JobTemplate.Spec.Template.Spec.Containers[0].Command
	duration := func(flag string) (int, time.Duration) {
		at := slices.IndexFunc(command, func(arg string) bool { return strings.HasPrefix(arg, flag) })
		if at < 0 {
			t.Fatalf("got %q, want %s", command, flag)
		}
		d, err := time.ParseDuration(strings.TrimPrefix(command[at], flag))
		if err != nil {
			t.Fatal(err)
		}
		return at, d
	}
	latest := time.Duration(*cron.StartingDeadlineSeconds+*cron.JobTemplate.Spec.ActiveDeadlineSeconds) * time.Second
	if _, minHold := duration("--min-hold="); minHold <= latest || latest+minHold >= 24*time.Hour {
		t.Errorf("got --min-hold %v, want it to outlast a pod that starts after %v, and to end before the next night", minHold, latest)
	}
	at, wait := duration("--wait=")
	if wait <= 30*time.Second {
		t.Errorf("got --wait %v, want more than the default expiry", wait)
	}
	command[at] = "--wait=0.1"

	suite.OnImages(t, suite.OldestAndNewest[:1], func(t *testing.T, g *servers.Group) {
		dir, err := buildCommand()
		if err != nil {
			t.Fatal(err)
		}
		server := g.Nodes(t, 1)[0].Addr()
		for _, pod := range []struct{ script, want string }{{"exit 3", "3 "}, {"echo report", "0 report\n"}, {"echo report", "0 "}} {
			cmd := exec.Command(dir+"/"+command[0], slices.Concat(command[1:len(command)-1], []string{"sh", "-c", pod.script})...)
			cmd.Env = append(os.Environ(), "REDLATCH_REDIS="+server)
			out, _ := cmd.Output()
			if got := fmt.Sprint(cmd.ProcessState.ExitCode(), " ", string(out)); got != pod.want {
				t.Errorf("%s: got %q, want %q", pod.script, got, pod.want)
			}
		}
	})
}
