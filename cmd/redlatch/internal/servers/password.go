package servers

import (
	"context"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"github.com/redis/go-redis/v9"
)

// ReadPassword returns the text of a password file, without the line breaks at its end. Its errors do not reveal a
// password that a user has passed in place of the name.
func ReadPassword(file string) (string, error) {
	text, err := readText(file)
	return TrimLineBreaks(text), err
}

// TrimLineBreaks removes the line breaks at the end of a password from a file or a variable. Every other character
// belongs to the password.
func TrimLineBreaks(password string) string { return strings.TrimRight(password, "\r\n") }

// PeekPassword is like [ReadPassword], but returns "" after an error, or if the file is not regular. A pipe can be read
// only once.
func PeekPassword(file string) string {
	if info, err := os.Stat(fileName(file)); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	password, err := ReadPassword(file)
	if err != nil {
		return ""
	}
	return password
}

// fileCredentials returns a provider of credentials that reads the password from a file. While the file is unreadable or
// empty, as it can be during an update, the provider returns the last password, beginning with first.
func fileCredentials(user, first, file string) func() (user, password string) {
	var last atomic.Pointer[string]
	last.Store(&first)
	return func() (string, string) {
		if password := PeekPassword(file); Trim(password) != "" {
			last.Store(&password)
		}
		return user, *last.Load()
	}
}

// passwordSetting matches the beginning of a password in a URL's parameters, or in the connection string of another client.
var passwordSetting = regexp.MustCompile(`(?i)(pass(word|wd)?|pwd|auth|secret|token)(=|%3d)`)

// MayContainPassword reports whether text looks like an address or a setting with a password.
func MayContainPassword(text string) bool {
	_, afterColon, _ := strings.Cut(text, ":")
	return strings.Contains(afterColon, "@") || strings.Contains(text, "://") || passwordSetting.MatchString(text)
}

// WithoutPasswords removes the passwords from a list of servers. The list has the same format as for [New]. In an
// invalid list, a password can be anywhere. The result is then the word "invalid", which New rejects.
func WithoutPasswords(list string) string {
	if Trim(list) == "" {
		return ""
	}
	addresses, err := parseList(list)
	if err != nil {
		return "invalid"
	}
	var texts []string
	for _, a := range addresses {
		texts = append(texts, a.withoutPasswords())
	}
	return strings.Join(texts, ",")
}

// A login sends the passwords for one server, or for all servers of a Cluster. It is safe for concurrent use.
type login struct {
	mu sync.Mutex

	// accepted contains the last two passwords that a server has accepted, the latest first. During a rotation, some servers of
	// a Cluster accept the new password while the others still need the old one. Guarded by mu.
	accepted [2]string
}

// fallback returns the last accepted password that differs from the rejected one, or "" if there is none. A password
// file can change before the server knows the new password.
func (l *login) fallback(rejected string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.accepted[0] != rejected {
		return l.accepted[0]
	}
	return l.accepted[1]
}

// accept records that a server has accepted a password.
func (l *login) accept(password string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if password != l.accepted[0] {
		l.accepted = [2]string{password, l.accepted[0]}
	}
}

// send sends a command that ends in a password. If the server rejects the password, send repeats the command with the
// [login.fallback], if one exists.
func (l *login) send(ctx context.Context, cmd redis.Cmder, next redis.ProcessHook) error {
	args := cmd.Args()
	password, _ := args[len(args)-1].(string)
	try := func(password string) error {
		args[len(args)-1] = password
		cmd.SetErr(nil)
		err := next(ctx, cmd)
		if err == nil {
			l.accept(password)
		}
		return err
	}
	err := try(password)
	if fallback := l.fallback(password); isWrongPassword(err) && fallback != "" {
		err = try(fallback)
	}
	switch flaw := flawOf(password); {
	case isWrongPassword(err) && flaw != "":
		return explain(err, strings.TrimSuffix(err.Error(), "."), flaw)
	case isUnknownCommand(err): // the reply repeats the arguments
		return explain(err, "ERR AUTH is an unknown command", "connect to this server without a password")
	}
	return err
}

// flawOf names what an editor or a shell has probably done to a rejected password, and the remedy. It returns "" if the
// password looks ordinary. The result contains no part of the password.
func flawOf(password string) string {
	bare := strings.TrimFunc(password, isBlank)
	switch {
	case strings.ContainsAny(bare, "\r\n"):
		return "the password has several lines: save only the password"
	case unquote(bare) != bare:
		return "the password has quotes around it: remove them, and any spaces beside them"
	case strings.HasPrefix(password, string(byteOrderMark)):
		return "the password begins with a byte order mark: remove the mark"
	case bare != password:
		return "the password has spaces, line breaks or invisible characters around it: remove them"
	case !utf8.ValidString(password):
		return "the password is not valid UTF-8: save it in the encoding that the server's password has"
	}
	return ""
}

// hasPassword reports whether the last argument of cmd is a password.
func hasPassword(cmd redis.Cmder) bool {
	return cmd.Name() == "auth" || cmd.Name() == "hello" && len(cmd.Args()) == 5 // HELLO 3 AUTH user password
}

func isWrongPassword(err error) bool {
	return redis.HasErrorPrefix(err, "WRONGPASS") || redis.HasErrorPrefix(err, "invalid password")
}
