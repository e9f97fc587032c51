package pool

import "fmt"

// guardKey is the key that stores the record of the restart guard. In a Redis Cluster, this key and
// the keys of the locks are in different slots, so the restart guard does not work there.
const guardKey = serverKeys + "guard"

// around returns a script that runs s with fencing tokens or the restart guard. It also returns the
// command that runs this script.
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

// cutFence splits the reply of vote.lua into the reply of the inner script and the fencing token.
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

// whyRefused annotates err with the commands and keys that the server must allow, if a request
// failed because it needs a fencing token or the restart guard.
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
