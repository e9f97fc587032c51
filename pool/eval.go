package pool

import (
	"slices"
	"sync/atomic"
)

// eval runs a script by its hash. If the server has not loaded the script, eval sends the whole
// script. With a busy client, a request may have time for only one command, so later requests begin
// with the whole script until one of them has a reply.
func (c *call) eval(s *Script, command []any) (any, error) {
	missing := &c.redis.refusals.missing
	whole := slices.Contains(missing.all(), s)
	if whole {
		command = s.inPlaceOfHash(command)
	}
	reply, err := c.do(command...)
	if refusedWith(err, "NOSCRIPT") {
		missing.add(s)
		whole = true
		reply, err = c.do(s.inPlaceOfHash(command)...)
	}
	if whole && (err == nil || refusedWith(err, "")) {
		missing.remove(s)
	}
	return reply, err
}

// inPlaceOfHash returns the EVAL for an EVALSHA.
func (s *Script) inPlaceOfHash(command []any) []any {
	command = slices.Clone(command) // the driver may still read the slice of an earlier attempt
	command[0], command[1] = "EVAL", s.Text
	return command
}

// A scriptSet is a hint that many goroutines read. Of concurrent changes, one can be lost.
type scriptSet struct{ list atomic.Pointer[[]*Script] }

func (set *scriptSet) all() []*Script {
	if list := set.list.Load(); list != nil {
		return *list
	}
	return nil
}

func (set *scriptSet) add(s *Script) {
	list := append(set.without(s), s)
	set.list.Store(&list)
}

func (set *scriptSet) remove(s *Script) {
	list := set.without(s)
	set.list.Store(&list)
}

func (set *scriptSet) without(s *Script) []*Script {
	return slices.DeleteFunc(slices.Clone(set.all()), func(other *Script) bool { return other == s })
}
