package protocol

import "strconv"

// A Pass makes the Release of a permit also offer that permit to the next client: see Request.Pass. Whatever the result of
// the Release, the node then serves a [PermitRequest] with Leave that looks at this one permit.
type Pass struct {
	Name, Value string // those of the requests with which the holder has waited
	Permits     int    // as in those requests
	Permit      int    // the number of the permit
}

// validPass reports whether the request can have its Pass.
func (req *Request) validPass() bool {
	plainRelease := req.Op == Release && req.RetainAs == "" && !req.AsReader
	offer := PermitRequest{Permits: req.Pass.Permits, First: req.Pass.Permit, Count: 1}
	return plainRelease && req.Booking == 0 && offer.valid()
}

// mayPass reports whether the Pass of the request is worth a try.
func (c *conversation) mayPass() bool {
	name := c.Pass.Name
	if c.Name != PermitKey(name, c.Pass.Permit) { // a wrapper of the pool has changed only the Name of the request
		return false
	}
	refusals := c.redis.refusals
	return HasHelperKeys(name) && !refusals.Recent(name) && !refusals.lasts(&refusals.unpassed, name)
}

// passes reports whether a command with the helper keys h runs pass.lua.
func (req *Request) passes(h helpers) bool { return req.Pass != nil && req.HandOver && h == withQueue }

// passCommand returns the command that runs pass.lua. Its numbers are strings, because drivers take an integer argument for
// the expiry of an acquire.
func (req *Request) passCommand(k *lockKeys) []any {
	p := req.Pass
	return []any{
		"EVALSHA", passScript.hash, int64(4),
		k.lock, k.queue, helperKey(p.Name, permitsKind), helperKey(p.Name, offersKind),
		req.Value, req.handoverFlags(), req.Inbox, req.Next,
		p.Value, strconv.Itoa(p.Permits), strconv.Itoa(p.Permit),
	}
}

// passAnswer converts the reply of pass.lua into an Answer.
func (req *Request) passAnswer(reply any) (Answer, error) {
	list, _ := reply.([]any)
	if len(list) == 0 {
		return req.stateAnswer(reply)
	}
	a, err := req.stateAnswer(list[0])
	if err != nil {
		return Answer{}, err
	}
	offered, _ := permitAnswer(list[1:]) // the permit is released in any case
	a.Permits = offered.Permits
	return a, nil
}

// withoutPass repeats the release after the server has refused pass.lua. Both wait queues might still work. Later releases
// of the lock's permits avoid that script for the duration refusalTTL.
func (c *conversation) withoutPass() (Answer, error) {
	c.redis.refusals.note(&c.redis.refusals.unpassed, c.Pass.Name, refusalTTL)
	c.Pass = nil
	return c.ask()
}
