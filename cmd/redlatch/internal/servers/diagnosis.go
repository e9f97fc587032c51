package servers

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/display"
)

// A diagnosis is a hook that names the cause of errors that come from a wrong address, password or certificate. The
// cause becomes a part of the error, so that all subcommands show it. The hook also sees the commands that set up a
// connection.
type diagnosis struct {
	masterName       string
	sentinelPassword string
	database         int
	encrypted        bool
	plainRemedy      string // see Access.plainRemedy

	contact    *contact
	answered   atomic.Bool // the server has sent a reply
	isSentinel atomic.Bool // according to the reply to HELLO
}

// A contact contains what a client has learned from its server. All servers of a Cluster share one.
type contact struct {
	login login
	made  atomic.Bool // a server has replied, if only with an error
}

// DialHook implements [redis.Hook].
func (d *diagnosis) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessPipelineHook implements [redis.Hook].
func (d *diagnosis) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// ProcessHook implements [redis.Hook].
func (d *diagnosis) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		var err error
		if hasPassword(cmd) {
			err = d.contact.login.send(ctx, cmd, next)
		} else {
			err = next(ctx, cmd)
		}
		if err == nil || isReply(err) {
			d.contact.made.Store(true)
		}
		if hello, ok := cmd.(*redis.MapStringInterfaceCmd); ok && err == nil && cmd.Name() == "hello" {
			d.isSentinel.Store(hello.Val()["mode"] == "sentinel")
		}
		if err == nil || err == redis.Nil {
			d.answered.Store(true)
			return err
		}
		return d.explain(err)
	}
}

// noSentinel begins the error of go-redis if no Sentinel has named the master, for whatever reason.
const noSentinel = "redis: all sentinels specified in configuration are unreachable: "

// explain returns an error that names the cause of err, or err itself if the cause is unknown.
func (d *diagnosis) explain(err error) error {
	switch text := err.Error(); {
	case errors.As(err, new(*diagnosed)):
		return err
	case strings.HasPrefix(text, noSentinel):
		return d.explainSentinels(err)
	case isUnknownCommand(err) && d.isSentinel.Load():
		return explain(err, "ERR unknown command, because this server is a Sentinel", "use redis://host:port?master_name=NAME")
	case redis.HasErrorPrefix(err, "DB index is out of range"):
		return explain(err, text, fmt.Sprintf("the server has no database %d: correct the number in the URL", d.database))
	case redis.HasErrorPrefix(err, "This instance has cluster support disabled"):
		return explain(err, text, "this server is not in a Redis Cluster: remove cluster=true from the URL")
	}
	return d.explainTransport(err)
}

func (d *diagnosis) explainSentinels(err error) error {
	switch text := err.Error(); {
	case errors.Is(err, redis.Nil): // the result must not match redis.Nil, which is a valid reply to a command
		return &diagnosed{text: fmt.Sprintf("the Sentinels know no master named %s (correct master_name: SENTINEL MASTERS lists the names)", display.Quoted(d.masterName))}
	case strings.Contains(text, "NOAUTH") && d.sentinelPassword == "":
		return explain(err, "NOAUTH the Sentinels require a password", "add sentinel_password to the URL in REDLATCH_REDIS")
	case strings.Contains(text, "WRONGPASS"), strings.Contains(text, "invalid password"):
		remedy := cmp.Or(flawOf(d.sentinelPassword), "correct sentinel_username and sentinel_password")
		return explain(err, "WRONGPASS the Sentinels reject the password", remedy)
	case strings.Contains(strings.ToLower(text), "unknown command") && strings.Contains(text, "authenticate"), strings.Contains(text, "ERR AUTH"):
		return explain(err, "ERR AUTH is rejected by the Sentinels", "remove sentinel_password from the URL")
	case strings.Contains(text, "unknown command"):
		return explain(err, "ERR unknown command SENTINEL, because this server is not a Sentinel", "use the address of a Sentinel, or remove master_name from the URL")
	}
	return d.explainTransport(oneLine{err})
}

// explainTransport explains the errors that a wrong setting of TLS causes.
func (d *diagnosis) explainTransport(err error) error {
	var invalid *tls.CertificateVerificationError
	closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	switch text := err.Error(); {
	case errors.As(err, new(tls.RecordHeaderError)):
		return explain(err, "the server does not use TLS on this port", d.plainRemedy)
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return explain(err, "the TLS certificate of the server is signed by an unknown authority", "name the certificate of that authority with --cacert")
	case errors.As(err, &invalid) && errors.As(err, new(x509.HostnameError)):
		return explain(err, "TLS: "+invalid.Err.Error(), "use a name that the certificate contains, or add tls_server_name=NAME to the URL")
	case errors.As(err, &invalid):
		return explain(err, "TLS: "+invalid.Err.Error(), "replace the certificate of the server, or correct --cacert")
	case strings.Contains(text, "remote error: tls:") && (strings.Contains(text, "certificate") || strings.Contains(text, "handshake failure")):
		return explain(err, text, "the server requires a client certificate that it trusts: see --cert and --key")
	case d.answered.Load() || !closed:
		return err
	case d.encrypted:
		return explain(err, "the TLS connection ended before the first reply", "if it requires a client certificate, see --cert and --key; if it does not use TLS, "+d.plainRemedy)
	}
	return explain(err, "the connection ended before the first reply", "if it requires TLS, use rediss://")
}

// oneLine is the error of several Sentinels, with its text on one line.
type oneLine struct{ error }

func (e oneLine) Unwrap() error { return e.error }
func (e oneLine) Error() string {
	return "no Sentinel answers: " + strings.ReplaceAll(strings.TrimPrefix(e.error.Error(), noSentinel), "\n", ", ")
}

// A diagnosed error has a text that contains the cause and the remedy.
type diagnosed struct {
	text string
	err  error
}

func (e *diagnosed) Error() string { return e.text }
func (e *diagnosed) Unwrap() error { return e.err }

// A diagnosedReply replaces an error reply. Its text must keep the beginning of the reply, by which the library decides
// whether a retry can help.
type diagnosedReply struct{ *diagnosed }

// RedisError implements [redis.Error].
func (e diagnosedReply) RedisError()   {}
func (e diagnosedReply) Unwrap() error { return e.diagnosed }

// explain wraps err in an error with another text.
func explain(err error, cause, remedy string) error {
	d := &diagnosed{cause + " (" + remedy + ")", err}
	if isReply(err) {
		return diagnosedReply{d}
	}
	return d
}

// isReply reports whether err is an error reply of a server.
func isReply(err error) bool { return errors.As(err, new(redis.Error)) }

func isUnknownCommand(err error) bool { return redis.HasErrorPrefix(err, "unknown command") }
