package protocol

// guardKey is the key in which the restart guard tracks how long the server has run without losing
// data. In a Redis Cluster, a script can use this key only together with keys in the same slot, so
// the restart guard works only for locks with the hash tag {redlatch}.
const guardKey = serverKeys + "guard"

// around returns the variant of script s that supports fencing tokens or the restart guard. The
// second result is the given command with the variant's extra arguments appended.
func (req *Request) around(s *Script, command []any) (*Script, []any) {
	if req.Op == Extend {
		return &raiseExtendScript, append(command, int64(req.Fence))
	}
	tokens := int64(0)
	if req.Fenced {
		tokens = 1
	}
	command = append(command, tokens, int64(req.Fence), req.Guard.Milliseconds()) // Exclusion: the server checks the guard in the same script
	if s == &waitScript {
		return &voteWaitScript, command
	}
	return &voteAcquireScript, command
}

// withCounterTTL is like [Request.around] for counterttl.lua, which wraps a result of that method.
func (req *Request) withCounterTTL(s *Script, command []any, h helpers) (*Script, []any) {
	position := int64(2) // of the counter among the keys
	if h&withQueue != 0 {
		position++
	}
	command = append(command, position, req.CounterTTL.Milliseconds())
	switch s {
	case &voteAcquireScript:
		return &shortAcquireScript, command
	case &voteWaitScript:
		return &shortWaitScript, command
	}
	return &shortExtendScript, command
}

// maxExactInLua is the greatest number up to which the floating-point numbers of Lua represent every integer.
const maxExactInLua = 1 << 53

// cutFence splits the reply of vote.lua into two parts: the reply of the script that vote.lua
// wraps, and the fencing token.
func (c *conversation) cutFence(reply any) (inner any, fence int64, err error) {
	list, _ := reply.([]any)
	if len(list) == 0 {
		return nil, 0, unexpected(c.Op, reply)
	}
	fence, ok := list[len(list)-1].(int64)
	if !ok || fence < 0 || fence > maxExactInLua {
		return nil, 0, unexpected(c.Op, reply)
	}
	return list[:len(list)-1], fence, nil
}
