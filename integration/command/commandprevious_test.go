package command

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
)

// wantCheck runs redlatch check with a password, which can be empty. It compares the exit status and a part of the output.
func (s tlsSite) wantCheck(status int, part, password string, args ...string) {
	s.Helper()
	cmd := exec.Command(s.program, append([]string{"check"}, args...)...)
	cmd.Env = append(os.Environ(), "REDLATCH_PASSWORD="+password)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || !strings.Contains(string(out), part) {
		s.Errorf("%q: got %v and\n%s\nwant the status %d and %q", args, err, out, status, part)
	}
}

func TestPreviousWithFewPermissions(t *testing.T) {
	s := newTLSSite(t)
	old, next := s.start("127.0.0.1", servers.Local{}), s.start("127.0.0.1", servers.Local{})
	for _, server := range []*servers.Server{old, next} {
		_, err := server.Do("ACL", "SETUSER", "locks", "on", ">Sesame", "~job*", "~exact", "+@all", "-scan")
		s.must(err)
	}
	_, err := old.Do("SET", protocol.PermitKey("job", 7), "value", "EX", 3600)
	s.must(err)
	want := func(status int, part, name string) {
		s.Helper()
		s.wantCheck(status, part, "Sesame", "--no-fence", "--cacert", s.trusted,
			"--redis", "rediss://locks@"+next.TLSAddr(), "--previous", "rediss://locks@"+old.TLSAddr(), name)
	}
	want(1, `permit:7" is held`, "job")
	want(0, "do not prevent the move", "job2")
	want(1, "+scan", "job2*")
	want(0, "may not read the permits", "exact")
	want(1, "cannot read the locks on the previous servers", "denied")
}

func TestPreviousBehindSentinelAndInCluster(t *testing.T) {
	suite.SkipIfShort(t)
	s := newTLSSite(t)
	next, master := s.start("127.0.0.1", servers.Local{}), s.start("127.0.0.1", servers.Local{})
	sentinel := s.start("127.0.0.1", servers.Local{Monitor: master})
	// The lock "job" is on the first master of the cluster.
	cluster := []*servers.Server{s.start("127.0.0.1", servers.Local{Cluster: true}), s.start("127.0.0.1", servers.Local{Cluster: true})}
	s.must(servers.FormCluster(cluster))
	for _, server := range []*servers.Server{master, cluster[0]} {
		_, err := server.Do("SET", protocol.PermitKey("job", 7), "value", "EX", 3600)
		s.must(err)
	}
	for previous, part := range map[string]string{
		"redis://" + sentinel.Addr() + "?master_name=mymaster&tls=false": `permit:7" is held`,
		"rediss://" + cluster[1].TLSAddr() + "?cluster=true":             `permit:7" is held`,
		sentinel.TLSAddr():   "cannot read the locks on the previous servers",
		cluster[1].TLSAddr(): "cannot read the locks on the previous servers",
	} {
		for _, name := range []string{"job", "job*"} {
			s.wantCheck(1, part, "", "--cacert", s.trusted, "--redis", next.TLSAddr(), "--previous", previous, name)
		}
	}
}

// In a moving slot, an exact name is found on either master. For a prefix, the report says what the check can miss.
func TestPreviousWhileASlotMoves(t *testing.T) {
	suite.SkipIfShort(t)
	s := newTLSSite(t)
	next := s.start("127.0.0.1", servers.Local{})
	cluster := []*servers.Server{s.start("127.0.0.1", servers.Local{Cluster: true}), s.start("127.0.0.1", servers.Local{Cluster: true})}
	s.must(servers.FormCluster(cluster))
	admin.Do(t, cluster[0], "SET", "job", "value", "EX", 3600)
	slot := admin.Do(t, cluster[0], "CLUSTER", "KEYSLOT", "job").(int64)
	lists := []string{"--redis", next.Addr(), "--previous", "redis://" + cluster[0].Addr() + "?cluster=true"}
	s.must(cluster[0].MoveSlot(int(slot), cluster[1], 1, func() {
		s.wantCheck(1, `the lock "job" is held`, "", append(lists, "job")...)
		s.wantCheck(0, "move no slots during this check", "", append(lists, "other*")...)
	}))
}
