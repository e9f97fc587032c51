package servers

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// ReadPassword returns the content of a password file, without the line breaks at its end. Its errors do not reveal a
// password that a user has passed in place of the name.
func ReadPassword(file string) (string, error) {
	text, err := readFile(file)
	return strings.TrimRight(text, "\r\n"), err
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

// otherReadings returns what a password can mean if an editor or a shell has added characters to it. Each reading
// removes more than the previous one.
func otherReadings(password string) []string {
	decoded := strings.TrimRight(decode(password), "\r\n")
	readings := slices.Compact([]string{password, decoded, strings.TrimFunc(decoded, isBlank), Trim(decoded)})
	return slices.DeleteFunc(readings[1:], func(reading string) bool { return reading == "" })
}

// logIn sends a command that ends in a password. Only if the server rejects the password as it is, logIn tries the
// [otherReadings].
func logIn(ctx context.Context, cmd redis.Cmder, send redis.ProcessHook) error {
	args := cmd.Args()
	password, _ := args[len(args)-1].(string)
	err := send(ctx, cmd)
	for _, reading := range otherReadings(password) {
		if !isWrongPassword(err) {
			break
		}
		args[len(args)-1] = reading
		cmd.SetErr(nil)
		err = send(ctx, cmd)
	}
	switch {
	case isWrongPassword(err) && strings.ContainsAny(Trim(decode(password)), "\r\n"):
		return explain(err, strings.TrimSuffix(err.Error(), "."), "the password has several lines: save only the password")
	case isUnknownCommand(err): // the reply repeats the arguments
		return explain(err, "ERR AUTH is an unknown command", "connect to this server without a password")
	}
	return err
}

// hasPassword reports whether the last argument of cmd is a password.
func hasPassword(cmd redis.Cmder) bool {
	return cmd.Name() == "auth" || cmd.Name() == "hello" && len(cmd.Args()) == 5 // HELLO 3 AUTH user password
}

func isWrongPassword(err error) bool {
	return redis.HasErrorPrefix(err, "WRONGPASS") || redis.HasErrorPrefix(err, "invalid password")
}
