package protocoltest

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/redlatch/redlatch/internal/protocol"
)

// serverID is the [protocol.Answer.Server] of a Server, which never restarts.
const serverID = "0123456789"

// lookOrScript is like [Server.script], and also emulates look.lua and beat.lua for a server that has been running for a day.
// The caller holds s.mu.
func (s *Server) lookOrScript(name string, keys int, args []string) string {
	if name == "beat+check" {
		if len(args) > keys+1 && args[len(args)-1] == protocol.MemoryUnknown {
			args = args[:len(args)-1]
		}
		return withElement(s.script("check", keys, args), bulk(serverID))
	}
	inner, isVariant := strings.CutPrefix(name, "look+")
	if !isVariant && !strings.Contains(name, "vote+") {
		return s.script(name, keys, args)
	}
	if len(args) < keys+3 {
		return "-ERR too few arguments\r\n"
	}
	req := protocol.Request{Look: args[len(args)-1]}
	args = args[:len(args)-1]
	const described = serverID + " 0123456789 0 standalone 86400 0 0"
	switch {
	case req.Look == "", req.Look == protocol.MemoryUnknown:
		return s.script(inner, keys, args)
	case req.Lists(serverID):
		reply := s.script(inner, keys, args)
		if inner == "set" && reply == "*1\r\n:1\r\n" {
			return bulk(serverID)
		}
		return withElement(reply, bulk(serverID))
	case req.Look == protocol.AnyServer:
		return withElement(s.script(inner, keys, args), bulk(described))
	}
	return withElement("*0\r\n", bulk(described))
}

// setInScript does the same as set.lua.
func (s *Server) setInScript(args []string) string {
	reply := s.set([]string{"SET", args[0], args[1], "PX", args[2]})
	if strings.HasPrefix(reply, "-") {
		return reply
	}
	return fmt.Sprintf("*1\r\n:%d\r\n", strings.Count(reply, "OK"))
}

// withElement appends an element to a reply that is an array. It returns other replies unchanged.
func withElement(reply, element string) string {
	elements, isArray := strings.CutPrefix(reply, "*")
	if !isArray {
		return reply
	}
	length, rest, _ := strings.Cut(elements, "\r\n")
	n, _ := strconv.Atoi(length)
	return fmt.Sprintf("*%d\r\n%s%s", n+1, rest, element)
}
