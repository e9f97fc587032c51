package servers

import (
	"crypto/tls"
	"encoding/binary"
	"encoding/pem"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
)

func content(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestCertificatesDecideOnTLS(t *testing.T) {
	ca, _ := newCertificate(t, "ca")
	const refused = "a:1 does not use TLS, despite --cacert: use rediss://, or add tls=false to the URL"
	const socket = "warning: /s does not use TLS, despite --cacert: for a Unix socket, add tls=false to the URL to turn this warning off"
	wantDescriptions(t, Access{CA: ca}, map[string]string{
		"a:1,tcp://b:1,rediss://c:1":            "a:1 TLS; b:1 TLS; c:1 TLS",
		"redis://a:1":                           "error: " + refused,
		"unix:///s":                             "/s; " + socket,
		"unix://:p@/s":                          "/s :p; " + socket,
		"unix:///s?tls=false":                   "/s",
		"unix://:p@/s,a:1,rediss://b:1":         "/s :p; a:1 TLS; b:1 TLS; " + socket,
		"unix:///s => b:1":                      "/s; b:1 TLS; " + socket,
		"unix:///s,redis://a:1":                 "error: " + refused,
		"unix://:p@/s?master_name=m":            "error: m does not use TLS...",
		"unix://:p@/s?cluster=true":             "error: cluster /s does not use TLS...",
		"a:1 => rediss://a:1":                   "a:1 TLS",
		"redis://:p@a:1,rediss://b:1":           "error: " + refused,
		"redis://:p@a:1 => rediss://b:1":        "error: " + refused,
		"redis://a:1,rediss://b:1":              "a:1; b:1 TLS; warning: " + refused,
		"redis://:p@a:1?tls=false,rediss://b:1": "a:1 :p; b:1 TLS",
		"rediss://a:1?skip_verify=true":         "a:1 TLS unverified; warning: a:1: --cacert is ignored...",
	})
}

func TestPEMAsSaved(t *testing.T) {
	certificate, key := newCertificate(t, "server")
	other, otherKey := newCertificate(t, "other")
	pair, err := tls.LoadX509KeyPair(certificate, key)
	if err != nil {
		t.Fatal(err)
	}
	server := miniredis.NewMiniRedis()
	if err := server.StartTLS(&tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}); err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	for name, edit := range map[string]func(string) string{
		"BOM and CRLF": func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") },
		"UTF-16":       func(s string) string { return inUTF16(binary.LittleEndian, "\ufeff"+s) },
		"indented":     func(s string) string { return "  " + strings.ReplaceAll(s, "\n", " \n  ") },
		"quotes":       func(s string) string { return `"` + s + `"` },
	} {
		bundle := strings.TrimSpace(content(t, certificate)) + content(t, other)
		access := Access{CA: save(t, edit(bundle)), Certificate: save(t, edit(content(t, other)+content(t, otherKey))), NodeTimeout: time.Minute}
		if got := ping(t, server.Addr(), access); got != "" {
			t.Errorf("%s: %s", name, got)
		}
	}
	encrypted := save(t, string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY"})))
	for want, access := range map[string]Access{
		"add --key":                    {Certificate: certificate},
		"--key needs --cert":           {Key: key},
		"the private key is encrypted": {Certificate: certificate, Key: encrypted},
		"does not match":               {Certificate: certificate, Key: otherKey},
	} {
		if got := describe("a:1", access); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
