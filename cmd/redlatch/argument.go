package main

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/display"
)

var (
	// unknownFlag matches an error of pflag up to the name of the flag. The rest repeats the argument, as in "-aSECRET".
	unknownFlag  = regexp.MustCompile(`^(?:unknown shorthand flag: '.+?'(?: in -.$)?|unknown flag: --[\w-]*|bad flag syntax)`)
	passwordFlag = regexp.MustCompile(`(?i)(?:'a'| -a|--(?:pass(?:word|wd)?|auth))$`) // redis-cli has -a and --pass
)

const hidden = "(not shown: it might contain a password)"

// withoutSecrets removes passwords from a message about invalid arguments. Cobra and pflag return finished messages,
// which repeat the argument that they reject.
func withoutSecrets(message string, args []string) string {
	switch flag := unknownFlag.FindString(message); {
	case passwordFlag.MatchString(flag):
		return flag + ": for a password, use --password-file or the variable REDLATCH_PASSWORD"
	case flag != "":
		return flag
	}
	for _, arg := range args {
		_, value, _ := strings.Cut(arg, "=")
		for _, text := range []string{arg, value, arg[min(len("-w"), len(arg)):]} {
			if !servers.MayContainPassword(text) {
				continue
			}
			message = strings.NewReplacer(strconv.Quote(text), hidden, display.Quoted(text), hidden).Replace(message)
			if strings.ContainsAny(text, "@?") { // other texts can be a part of the advice
				message = strings.ReplaceAll(message, text, hidden)
			}
		}
	}
	return message
}

// serverURL matches the beginning of a server's URL.
var serverURL = regexp.MustCompile(`(?i)^(?:redis|valkey)s?://`)

// rejectServerAsName returns a *usageError if an argument that names a lock is the URL of a server with a password. The
// user has then forgotten to name the server, and the password would appear wherever the name does.
func rejectServerAsName(cmd *cobra.Command, args []string) error {
	if cmd.Name() == "run" { // the other arguments are the command
		args = args[:min(1, len(args))]
	}
	for _, arg := range args {
		if scheme := serverURL.FindString(arg); scheme != "" && servers.MayContainPassword(arg[len(scheme):]) {
			return usageErrorf("a server's URL with a password cannot be the name of a lock: put the URL into REDLATCH_REDIS")
		}
	}
	return nil
}
