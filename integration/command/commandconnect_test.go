package command

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// A tlsSite starts servers that each have their own certificate, and runs the command against them.
type tlsSite struct {
	*testing.T
	program string
	trusted string // a file with the certificates of all servers
}

func newTLSSite(t *testing.T) tlsSite {
	t.Parallel()
	suite.NeedServers(t)
	dir, err := buildCommand()
	if err != nil {
		t.Fatal(err)
	}
	return tlsSite{t, dir + "/redlatch", filepath.Join(t.TempDir(), "ca.pem")}
}

func (s tlsSite) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// start starts a server whose certificate is valid only for the given name or IP address.
func (s tlsSite) start(name string, settings servers.Local) *servers.Server {
	s.Helper()
	_, key, err := ed25519.GenerateKey(nil)
	s.must(err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(24 * time.Hour), DNSNames: []string{name}}
	if ip := net.ParseIP(name); ip != nil {
		template.DNSNames, template.IPAddresses = nil, []net.IP{ip}
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	s.must(err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	s.must(err)
	public := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})
	earlier, _ := os.ReadFile(s.trusted) // the file is missing at first
	s.must(os.WriteFile(s.trusted, slices.Concat(earlier, public), 0o600))
	settings.TLS = slices.Concat(public, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	return suite.Engine.Lease(s, suite.OldestAndNewest[1]).Local(s, settings)
}

// want runs each subcommand with the given servers. If cause is empty, they must succeed. Otherwise, they must fail and
// print the cause.
func (s tlsSite) want(cause, list string, flags ...string) {
	s.Helper()
	for _, command := range []string{"run -n job true", "status job", "list", "break --yes job", "check job"} {
		cmd := exec.Command(s.program, slices.Insert(strings.Fields(command), 1, append(flags, "--node-timeout=4")...)...)
		cmd.Env = append(os.Environ(), "REDLATCH_REDIS="+list)
		out, err := cmd.CombinedOutput()
		if (err == nil) != (cause == "") || !strings.Contains(string(out), cause) || strings.Contains(string(out), "Sesame") {
			s.Errorf("%s with %s: got %v and %q, want %q and no password", command, list, err, out, cause)
		}
	}
}

func tlsPort(s *servers.Server) string { return strings.TrimPrefix(s.TLSAddr(), "127.0.0.1:") }

func TestCommandChecksEachCertificateBehindSentinel(t *testing.T) {
	suite.SkipIfShort(t)
	s := newTLSSite(t)
	byIP, byName, other := s.start("127.0.0.1", servers.Local{}), s.start("localhost", servers.Local{}), s.start("other.test", servers.Local{})
	monitors := servers.Local{Monitor: byIP, Config: "sentinel resolve-hostnames yes\nsentinel announce-hostnames yes\n" +
		"sentinel monitor own 127.0.0.1 " + tlsPort(byIP) + " 9\n" +
		"sentinel monitor shared 127.0.0.1 " + tlsPort(byName) + " 9\n" +
		"sentinel monitor named localhost " + tlsPort(byName) + " 9\n" +
		"sentinel monitor misnamed localhost " + tlsPort(byIP) + " 9\n" +
		"sentinel monitor other 127.0.0.1 " + tlsPort(other) + " 9\n"}
	named := "rediss://localhost:" + tlsPort(s.start("localhost", monitors)) + "?master_name="
	numbered := "rediss://" + s.start("127.0.0.1", monitors).TLSAddr() + "?master_name="
	ca := "--cacert=" + s.trusted

	s.want("", named+"own", ca)
	s.want("", named+"shared", ca) // the master has an IP address, and the certificate has only the name in the URL
	s.want("unknown authority", named+"shared")
	s.want("tls_server_name", named+"other", ca)
	s.want("", numbered+"named", ca)
	s.want("tls_server_name", numbered+"misnamed", ca) // the certificate is valid for the Sentinel, but not for the master
	s.want("", "rediss://"+other.TLSAddr()+"?tls_server_name=other.test", ca)
}

func TestCommandChecksEachCertificateInCluster(t *testing.T) {
	s := newTLSSite(t)
	// The lock "job" is on the first master.
	masters := []*servers.Server{s.start("127.0.0.1", servers.Local{Cluster: true}), s.start("localhost", servers.Local{Cluster: true})}
	s.must(servers.FormCluster(masters))
	s.want("", "rediss://localhost:"+tlsPort(masters[1])+"?cluster=True", "--cacert="+s.trusted)
	s.want("", "rediss://localhost:"+tlsPort(masters[1])+"?cluster=1&addr="+masters[1].TLSAddr(), "--cacert="+s.trusted)
}

func TestCommandNamesCauseOfWrongAddress(t *testing.T) {
	suite.SkipIfShort(t)
	s := newTLSSite(t)
	master := s.start("127.0.0.1", servers.Local{})
	sentinel := s.start("127.0.0.1", servers.Local{Monitor: master})
	guarded := s.start("127.0.0.1", servers.Local{Monitor: master})
	_, err := guarded.Do("ACL", "SETUSER", "default", ">Sesame")
	s.must(err)
	s.want(`no master named "typo"`, "redis://"+sentinel.Addr()+"?master_name=typo")
	s.want("master_name", sentinel.Addr())
	s.want("is not a Sentinel", "redis://"+master.Addr()+"?master_name=mymaster")
	s.want("add sentinel_password", "redis://"+guarded.Addr()+"?master_name=mymaster")
	s.want("correct sentinel_username and sentinel_password", "redis://"+guarded.Addr()+"?master_name=mymaster&sentinel_password=Sesame2")
	s.want("", "redis://"+guarded.Addr()+"?master_name=mymaster&sentinel_password=Sesame&protocol=2&client_name=cron")
	s.want("no database 99", "redis://"+master.Addr()+"/99")
	s.want("remove cluster=true", "redis://"+master.Addr()+"?cluster=1")
	s.want("use rediss://", master.TLSAddr())
	s.want("answers without TLS", "rediss://"+master.Addr())
	s.want("answers without TLS: remove --cacert to turn TLS off", master.Addr(), "--cacert="+s.trusted)
	s.want("--cacert", "rediss://"+master.TLSAddr())

	_, err = master.Do("CONFIG", "SET", "tls-ca-cert-file", "/tmp/tls.pem", "tls-auth-clients", "yes")
	s.must(err)
	s.want("client certificate", master.TLSAddr(), "--cacert="+s.trusted)

	// Without AUTH, the server repeats the password in its reply.
	silent := s.start("127.0.0.1", servers.Local{Config: "rename-command AUTH \"\"\nrename-command HELLO \"\"\n"})
	s.want("without a password", "redis://:Sesame@"+silent.Addr())
}
