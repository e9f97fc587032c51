package protocoltest

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// withFenceOrGuard emulates vote.lua or raise.lua. Both wrap another script, which the inner
// argument names, and counterttl.lua can wrap both. The caller holds s.mu.
func (s *Server) withFenceOrGuard(around, inner string, keys int, args []string) string {
	req := protocol.Request{Op: protocol.Acquire, Value: "v", Expiry: time.Second}
	if around == "counterttl" {
		req.CounterTTL, args = duration(args[len(args)-1], time.Millisecond), args[:max(0, len(args)-2)]
		around, inner, _ = strings.Cut(inner, "+")
	}
	tail := map[string]int{"vote": 3, "raise": 1}[around]
	if len(args) < keys+2+tail {
		return "-ERR too few arguments\r\n"
	}
	own := args[len(args)-tail:]
	plain := 1 // the number of keys of the inner script
	if inner == "wait" && strings.Contains(args[len(args)-tail-1], "queue") {
		plain = 2
	}
	if around == "vote" {
		req.Fenced, req.Fence, req.Guard = own[0] == "1", parseUint(own[1]), duration(own[2], time.Millisecond)
	} else {
		req.Fence = parseUint(own[0])
	}
	fenced, guarded := req.Fenced || req.Fence > 0, req.Guard > 0
	more := 0
	for _, has := range []bool{fenced, guarded} {
		if has {
			more++
		}
	}
	if more == 0 || keys != plain+more {
		return "-ERR invalid keys for fencing tokens and the restart guard\r\n"
	}
	req.Name = args[plain] // the name of the counter, if there is one
	if err := req.Validate(); err != nil {
		return fmt.Sprintf("-ERR %v\r\n", err)
	}
	first := uint64(0)
	owner, held := s.node.Keys()[args[0]]
	if mine := held && owner == args[keys]; mine || !held && around == "vote" {
		var problem string
		if first, problem = s.count(req); problem != "" {
			return problem
		}
	}
	reply := s.script(inner, plain, append(append([]string{}, args[:plain]...), args[keys:len(args)-tail]...))
	return withElement(reply, fmt.Sprintf(":%d\r\n", first))
}

// count issues a fencing token and checks the restart guard, if req asks for them. To let the
// in-memory node do this work, it briefly acquires a lock that has the name of the token counter's
// key. It returns the token, or the error reply if the node refuses.
func (s *Server) count(req protocol.Request) (first uint64, problem string) {
	a, err := s.node.Ask(context.Background(), req)
	switch {
	case err != nil:
		return 0, fmt.Sprintf("-%v\r\n", err)
	case a.State != protocol.Yes:
		return 0, "-BADFENCE the key does not hold the fencing tokens of a lock\r\n"
	}
	s.ask(protocol.Request{Op: protocol.Release, Name: req.Name, Value: req.Value})
	return a.Fence, ""
}

// parseUint converts text to a number. It returns 0 if the text is not a number.
func parseUint(number string) uint64 {
	n, _ := strconv.ParseUint(number, 10, 64)
	return n
}
