package protocol

import (
	_ "embed" // for go:embed
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/driver/role"
)

// AnyServer is the value of Request.Look that lets every server run the Acquire.
const AnyServer = "*"

// An Origin tells how a server has become the master that it is: see Request.Look.
type Origin struct {
	Run         string        // changes with each start of the server
	Predecessor string        // the Answer.Server of the master whose data it has started from or copied, or ""
	Fed         bool          // it has been a replica since its start; false if unknown
	Unfed       bool          // it has not been one; false if unknown
	Age         time.Duration // the server has been running for at least this long
	Loaded      bool          // it has started from an append-only file with data
	Cluster     bool          // it is one of the masters of a Redis Cluster
}

// Lists reports whether Request.Look names the server with the given Answer.Server.
func (req *Request) Lists(server string) bool { return strings.Contains(req.Look+" ", " "+server+" ") }

// looks reports whether the request asks who the server is.
func (req *Request) looks() bool { return req.Op == Acquire && req.Look != "" }

//go:embed scripts/look.lua
var lookText string

//go:embed scripts/looked.lua
var lookedText string

//go:embed scripts/set.lua
var setText string

// withLook makes look.lua precede an acquire. The acquire can use the functions of info.lua.
func withLook(text string) string {
	return around(text, infoFieldText+evictionText, lookText+lookedText)
}

// lookSetText creates the functions of replica.lua only after an error.
var lookSetText = infoFieldText + evictionText + lookText + setText + replicaText + "return readonly(set) or set\n"

// The scripts of a plain lock have variants with look.lua, so that they still work behind a proxy that rejects that file. All
// other acquires contain INFO anyway, and always run after look.lua.
var (
	lookSetScript     = script(role.Acquires, "502bafb401b22a28388aeeeeab8ed7807c3ae386", lookSetText)
	lookAcquireScript = script(role.Acquires, "2d3f8b12f577df86176e6671d3a564f9ac4c5451", withLook(acquireScript.Text))
	lookWaitScript    = script(role.Acquires, "f40b9138e42c829e15ff1c1e84932574df0a77fd", withLook(waitScript.Text))
	lookClaimScript   = script(role.Acquires, "201126d397fe1d837852b3ff865bf204ecb25cae", withLook(claimScript.Text))

	lookVariants = map[*Script]*Script{&acquireScript: &lookAcquireScript, &waitScript: &lookWaitScript, &claimScript: &lookClaimScript}
)

// addLook returns the script and the command that serve Request.Look around the acquire s.
func (req *Request) addLook(s *Script, command []any) (*Script, []any) {
	variant, hasVariant := lookVariants[s]
	switch {
	case !hasVariant && req.CheckMemory && !req.looks():
		return s, append(command, MemoryUnknown)
	case !hasVariant:
		return s, append(command, req.Look)
	case req.looks():
		return variant, append(command, req.Look)
	}
	return s, command
}

// lookSetCommand returns the command that takes the place of a plain SET NX.
func (req *Request) lookSetCommand(k *lockKeys) []any {
	return []any{"EVALSHA", lookSetScript.hash, int64(1), k.lock, req.Value, req.milliseconds(), req.Look}
}

// LookScript returns the script and the arguments that take the place of a plain SET NX for an Acquire with Look. The first
// argument is the script's key.
func (req Request) LookScript() (s Script, keyAndArgs []any) {
	return lookSetScript, req.lookSetCommand(keysOf(req.Name))[firstKey:]
}

// LookAnswer converts the reply of the script from [Request.LookScript] into an Answer.
func (req Request) LookAnswer(reply any) (Answer, error) { return req.lookedAndSet(reply) }

// lookedAndSet implements LookAnswer.
func (req *Request) lookedAndSet(reply any) (Answer, error) {
	if server, isText := reply.(string); isText && req.Lists(server) {
		return Answer{State: Yes, Server: server}, nil
	}
	return req.looked(reply, lookSetAnswer)
}

// lookSetAnswer converts an array from set.lua, without its last element, into an Answer.
func lookSetAnswer(reply any) (Answer, error) {
	if list, _ := reply.([]any); len(list) == 1 {
		switch list[0] {
		case int64(1):
			return Answer{State: Yes}, nil
		case int64(0):
			return Answer{State: Other}, nil
		}
	}
	return Answer{}, unexpected(Acquire, reply)
}

// looked converts the reply to an acquire into an Answer. The function read converts that reply without the element of look.lua.
func (req *Request) looked(reply any, read func(any) (Answer, error)) (a Answer, err error) {
	if refusal := evictionRefusal(reply); refusal != nil {
		return Answer{}, refusal
	}
	list, _ := reply.([]any)
	tellsFull := req.CheckMemory && len(list) > 0 && list[len(list)-1] == nearlyFull
	if !req.looks() && !tellsFull {
		return read(reply)
	}
	if len(list) == 0 {
		return Answer{}, unexpected(Acquire, reply)
	}
	inner := list[:len(list)-1]
	seen, isText := list[len(list)-1].(string)
	seen, full := strings.CutSuffix(seen, nearlyFull)
	server, origin, valid := parseSeen(seen)
	if !isText || !valid || len(inner) == 0 && origin == nil {
		return Answer{}, unexpected(Acquire, reply)
	}
	if len(inner) > 0 {
		if a, err = read(inner); err != nil {
			return Answer{}, err
		}
	}
	a.Server, a.Origin, a.NearlyFull = server, origin, full
	return a, nil
}

// nearlyFull ends the element of look.lua for Answer.NearlyFull.
const nearlyFull = " full"

// emptyAOF is more than the size of an append-only file without any key, in bytes.
const emptyAOF = 100

// parseSeen reads the last element of the reply of look.lua.
func parseSeen(seen string) (server string, origin *Origin, valid bool) {
	server, rest, described := strings.Cut(seen, " ")
	if !described {
		return server, nil, true
	}
	rest, fed := strings.CutSuffix(rest, " fed")
	rest, unfed := strings.CutSuffix(rest, " unfed")
	words := strings.Fields(rest)
	if len(words) != 6 {
		return "", nil, false
	}
	uptime, err1 := strconv.ParseInt(words[3], 10, 32)
	fraction, err2 := strconv.ParseInt(words[4], 10, 32)
	aofSize, err3 := strconv.ParseInt(words[5], 10, 64)

	// Exclusion: the uptime is the difference of two times in whole seconds, so the server may have started a second later.
	age := time.Duration(uptime-1)*time.Second + time.Duration(fraction)*time.Millisecond
	origin = &Origin{Run: words[0], Fed: fed, Unfed: unfed, Age: max(age, 0), Loaded: aofSize > emptyAOF, Cluster: words[2] == "cluster"}
	if strings.Trim(words[1], "0") != "" {
		origin.Predecessor = words[1]
	}
	return server, origin, err1 == nil && err2 == nil && err3 == nil
}
