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
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// commandExpiry is the default of --expiry.
const commandExpiry = 30 * time.Second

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

// A disruption budget allows the next eviction as soon as a pod is ready. By then, clients must have found the server, its
// guard must have ended, and each holder must have renewed its lock.
func TestServersPauseBetweenEvictions(t *testing.T) {
	const dnsCache, guard = 30 * time.Second, commandExpiry
	probe := manifest[appsv1.StatefulSet](t, "servers.yaml", "StatefulSet").Spec.Template.Spec.Containers[0].ReadinessProbe
	if got, want := time.Duration(probe.InitialDelaySeconds)*time.Second, dnsCache+guard+commandExpiry; got < want {
		t.Errorf("got a pod that is ready after %v, want at least %v", got, want)
	}
	if !manifest[corev1.Service](t, "servers.yaml", "Service").Spec.PublishNotReadyAddresses {
		t.Error("got no DNS name for a pod that is not ready, so clients cannot use the pause")
	}
}

// Users apply servers.yaml over an earlier version, with running clients and existing volumes.
func TestServersApplyOverEarlierVersions(t *testing.T) {
	set := manifest[appsv1.StatefulSet](t, "servers.yaml", "StatefulSet").Spec
	claim := set.VolumeClaimTemplates[0]
	immutable := fmt.Sprintf("%s %q %v %s %v %v", set.ServiceName, set.PodManagementPolicy, set.Selector.MatchLabels,
		claim.Name, claim.Spec.AccessModes, claim.Spec.Resources.Requests.Storage())
	if want := `locks "" map[app:locks] data [ReadWriteOnce] 1Gi`; immutable != want {
		t.Errorf("got the immutable fields %s, want %s", immutable, want)
	}
	if set.Template.Spec.TopologySpreadConstraints[0].MinDomains != nil {
		t.Error("got minDomains, which strands a pod whose volume shares a zone with another one")
	}
}

// passwordSecret returns the Secret and the key from which a container receives a variable.
func passwordSecret(t *testing.T, c corev1.Container, variable string) string {
	t.Helper()
	for _, v := range c.Env {
		if v.Name == variable && v.ValueFrom != nil && v.ValueFrom.SecretKeyRef != nil && v.ValueFrom.SecretKeyRef.Optional == nil {
			return v.ValueFrom.SecretKeyRef.Name + "/" + v.ValueFrom.SecretKeyRef.Key
		}
	}
	t.Fatalf("got the variables %v, want %s from a required Secret", c.Env, variable)
	return ""
}

// The clients receive the password first, so they must work before and after the server requires it. So must the probe.
func TestManifestsRequireAPassword(t *testing.T) {
	t.Parallel()
	valkey := manifest[appsv1.StatefulSet](t, "servers.yaml", "StatefulSet").Spec.Template.Spec.Containers[0]
	client := manifest[appsv1.Deployment](t, "migration.yaml", "Deployment").Spec.Template.Spec.InitContainers[0]
	variable := strings.Trim(valkey.Args[slices.Index(valkey.Args, "--requirepass")+1], "$()")
	if got, want := passwordSecret(t, client, "REDLATCH_PASSWORD"), passwordSecret(t, valkey, variable); got != want {
		t.Errorf("got the client's password from %s, want that of the servers, %s", got, want)
	}

	suite.NeedServers(t)
	suite.SkipWithoutImage(t, suite.OldestAndNewest[1])
	dir, err := buildCommand()
	suite.Must(t, err)
	server := suite.Engine.Lease(t, suite.OldestAndNewest[1]).Local(t, servers.Local{})
	run := func(password string) error {
		cmd := exec.Command(dir+"/redlatch", "run", "--restart-guard", "0", "schema", "true")
		cmd.Env = append(os.Environ(), "REDLATCH_REDIS="+server.Addr(), "REDLATCH_PASSWORD="+password)
		return cmd.Run()
	}
	suite.Must(t, run("sesame"))
	admin.Do(t, server, "CONFIG", "SET", "requirepass", "sesame")
	suite.Must(t, run("sesame"))
	if run("") == nil {
		t.Error("got a lock without the password")
	}
	_, port, _ := strings.Cut(server.Addr(), ":")
	probe := valkey.ReadinessProbe.Exec.Command
	out, status, err := server.Run(fmt.Sprintf("%s=sesame %s -p %s %s", variable, probe[0], port, strings.Join(probe[1:], " ")))
	if err != nil || status != 0 {
		t.Errorf("the probe: got %q, the status %d and %v, want 0", out, status, err)
	}
}

func TestProbeFailsWhileTheServerLoads(t *testing.T) {
	t.Parallel()
	suite.NeedServers(t)
	suite.SkipWithoutImage(t, suite.OldestAndNewest[1])
	const slowLoading = "enable-debug-command yes\nrdbcompression no\nkey-load-delay 100000\nloading-process-events-interval-bytes 1024\n"
	server := suite.Engine.Lease(t, suite.OldestAndNewest[1]).Local(t, servers.Local{Config: slowLoading})
	_, port, _ := strings.Cut(server.Addr(), ":")
	command := manifest[appsv1.StatefulSet](t, "servers.yaml", "StatefulSet").Spec.Template.Spec.Containers[0].ReadinessProbe.Exec.Command
	run := func(args string) (string, int) {
		out, status, err := server.Run(command[0] + " -p " + port + " " + args)
		suite.Must(t, err)
		return out, status
	}
	probe := strings.Join(command[1:], " ")
	if out, status := run(probe); status != 0 {
		t.Errorf("a ready server: got %q and the status %d, want 0", out, status)
	}

	admin.Do(t, server, "DEBUG", "POPULATE", 10_000, "key", 2048) // loading these keys outlasts the test
	run("debug reload >/dev/null 2>&1 &")
	expect.Eventually(t, "a loading server", func() bool { return admin.Info(t, server, "persistence")["loading"] == "1" })
	if out, status := run(probe); status == 0 {
		t.Errorf("a loading server: got %q and the status 0, want a failure", out)
	}
}

// The command of the CronJob repeats a failed script, runs a successful one once, and succeeds in the other clusters.
func TestCronJobManifestRunsOnce(t *testing.T) {
	const period = 24 * time.Hour
	cron := manifest[batchv1.CronJob](t, "cronjob.yaml", "CronJob").Spec
	command := cron.JobTemplate.Spec.Template.Spec.Containers[0].Command
	duration := func(flag string) time.Duration {
		at := slices.IndexFunc(command, func(arg string) bool { return strings.HasPrefix(arg, flag) })
		if at < 0 {
			t.Fatalf("got %q, want %s", command, flag)
		}
		d, err := time.ParseDuration(strings.TrimPrefix(command[at], flag))
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	latest := time.Duration(*cron.StartingDeadlineSeconds+*cron.JobTemplate.Spec.ActiveDeadlineSeconds) * time.Second
	if once := duration("--once="); once <= latest || latest+once >= period {
		t.Errorf("got --once %v, want it to outlast a pod that starts after %v, and to end before the next night", once, latest)
	}
	grace := time.Duration(*cron.JobTemplate.Spec.Template.Spec.TerminationGracePeriodSeconds) * time.Second
	longestRun := duration("--max-hold=") + grace + commandExpiry
	if wait := duration("--wait="); wait <= longestRun || wait > period {
		t.Errorf("got --wait %v, want it to outlast a run of %v, and to end within one period", wait, longestRun)
	}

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
