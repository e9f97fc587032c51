package pool

import "fmt"

// guardKey is the key in which the restart guard tracks how long the server has run without losing
// data. In a Redis Cluster, this key and the keys of the locks are in different slots, so the
// restart guard does not work there.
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
	command = append(command, tokens, int64(req.Fence), req.Guard.Milliseconds())
	if s == &waitScript {
		return &voteWaitScript, command
	}
	return &voteAcquireScript, command
}

// cutFence splits the reply of vote.lua into two parts: the reply of the script that vote.lua
// wraps, and the fencing token.
func (c *call) cutFence(reply any) (inner any, fence int64, err error) {
	list, _ := reply.([]any)
	if len(list) == 0 {
		return nil, 0, unexpected(c.Op, reply)
	}
	fence, ok := list[len(list)-1].(int64)
	if !ok || fence < 0 || fence > 1<<53 {
		return nil, 0, unexpected(c.Op, reply)
	}
	return list[:len(list)-1], fence, nil
}

// whyRefused adds an explanation to err if the server refused a request that needs a fencing token
// or the restart guard. If permissions are missing, the explanation lists the commands and keys
// that the server must allow.
func (c *call) whyRefused(err error) error {
	needs := c.required()
	switch {
	case needs == 0 || err == nil:
		return err
	case refusedWith(err, "QUARANTINE"):
		return quarantined(err)
	case !Forbidden(err):
		return err
	case needs&withGuard != 0 && refusedWith(err, "CROSSSLOT"):
		return fmt.Errorf("pool: the restart guard does not work on a Redis Cluster: %w", err)
	case needs == withGuard:
		return fmt.Errorf("pool: the restart guard requires the commands INFO and TIME and the key %q: %w", guardKey, err)
	case needs == withCounter:
		return fmt.Errorf("pool: a fencing token requires the commands INFO and TIME and the key %q: %w", helperKey(c.Name, fenceKind), err)
	}
	return fmt.Errorf("pool: the restart guard and a fencing token require the commands INFO and TIME and the keys %q and %q: %w",
		guardKey, helperKey(c.Name, fenceKind), err)
}
