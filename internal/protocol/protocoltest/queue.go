package protocoltest

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/waitqueue"
)

// queue returns the wait queue with the given key, and its environment. The caller holds s.mu.
func (s *Server) queue(key string) (*waitqueue.Queue, waitqueue.Server) {
	if s.queues[key] == nil {
		s.queues[key] = new(waitqueue.Queue)
	}
	subscribed := func(inbox string) bool { return s.listeners(inbox) > 0 }
	return s.queues[key], waitqueue.Server{Now: time.Now(), Publish: s.publish, Subscribed: subscribed}
}

// wait emulates wait.lua and claim.lua. The script's keys are args[:keys]. The caller holds s.mu.
func (s *Server) wait(keys int, args []string) string {
	own := args[keys:]
	if len(own) != 6 || keys != 1+strings.Count(own[5], "queue")+strings.Count(own[5], "book") {
		return "-ERR wait.lua has six arguments, and a key each for the lock, the wait queue and the booking\r\n"
	}
	req := protocol.Request{Op: protocol.Acquire, Name: args[0], Value: own[0], Expiry: duration(own[1], time.Millisecond)}
	if err := req.Validate(); err != nil {
		return fmt.Sprintf("-ERR %v\r\n", err)
	}
	// An Extend request succeeds if the lock was already handed to this client. Do not send a Check
	// first, because the key could expire between the Check and the Extend.
	extend := req
	extend.Op, req.Explain = protocol.Extend, true
	a := s.ask(extend)
	handed := a.State == protocol.Yes
	if !handed && strings.Contains(own[5], "own") {
		return waitReply(0, 0, protocol.Joined, s.node.Keys()[req.Name], "", 1)
	}
	if handed {
		a.Owner = req.Value
	} else {
		a = s.ask(req)
	}
	waited, negative := strings.CutPrefix(own[3], "-")
	req.Inbox, req.Waited = own[2], duration(waited, time.Microsecond)
	if negative {
		req.Waited = -req.Waited
	}
	waitqueue.Flags(&req, own[5])
	subscribed := 1
	if a.State != protocol.Yes && req.Listens && s.listeners(req.Inbox) == 0 {
		subscribed = 0
	}
	switch {
	case keys == 1 && a.State == protocol.Yes:
		return waitReply(1, 0, 0, a.Owner, "", 1)
	case keys == 1:
		return waitReply(0, a.TTL.Milliseconds(), 0, a.Owner, "", subscribed)
	}
	q, server := s.queue(args[1])
	if a.State != protocol.Yes {
		place, _ := q.Join(server, req)
		if q.Book(server, req, a.Owner) {
			subscribed = 2
		}
		return waitReply(0, a.TTL.Milliseconds(), place, a.Owner, "", subscribed)
	}
	if !handed && req.Again {
		q.Leave(req)
	}
	next := ""
	if req.ReportNext {
		next = q.First()
	}
	return waitReply(1, 0, protocol.Joined, a.Owner, next, 1)
}

func waitReply(state int, ttl int64, place int, owner, next string, subscribed int) string {
	return fmt.Sprintf("*6\r\n:%d\r\n:%d\r\n:%d\r\n%s%s:%d\r\n", state, ttl, place, bulk(owner), bulk(next), subscribed)
}

// handOver does the same as handover.lua. The script's keys are args[:keys]. The caller holds s.mu.
func (s *Server) handOver(keys int, args []string) string {
	own := args[keys:]
	if len(own) < 4 || keys != 2+strings.Count(own[1], "book") { // a driver may add a spare argument
		return "-ERR handover.lua has four arguments, and a key each for the lock, the wait queue and the booking\r\n"
	}
	req := protocol.Request{Op: protocol.Release, Name: args[0], Value: own[0]}
	if err := req.Validate(); err != nil {
		return fmt.Sprintf("-ERR %v\r\n", err)
	}
	a := s.ask(req)
	req.Inbox, req.Next = own[2], own[3]
	waitqueue.Flags(&req, own[1])
	q, server := s.queue(args[1])
	switch {
	case req.Again && a.State == protocol.Yes:
		q.Withdraw(req)
	case req.Again:
		q.Quit(server, req)
	}
	if a.State == protocol.Yes && req.HandOver {
		if next := q.HandOver(server, req); next.Value != "" {
			s.ask(protocol.Request{Op: protocol.Acquire, Name: req.Name, Value: next.Value, Expiry: next.TTL})
		}
	}
	return ":" + strconv.Itoa(number(a.State)) + "\r\n"
}

// checkAndLeave emulates check.lua with two keys. The caller holds s.mu.
func (s *Server) checkAndLeave(args []string) string {
	if len(args) < 5 {
		return "-ERR check.lua with two keys has three arguments\r\n"
	}
	name, value, inbox := args[0], args[2], args[4]
	q, _ := s.queue(args[1])
	q.Leave(protocol.Request{Inbox: inbox, Value: value})
	return s.runWithoutQueue(protocol.Request{Op: protocol.Check}, []string{name, value})
}

// retain emulates retain.lua. The script's keys are args[:keys]. The caller holds s.mu.
func (s *Server) retain(keys int, args []string) string {
	own := args[keys:]
	if keys > 2 || len(own) < 3 || own[1] == "" {
		return "-ERR retain.lua has one or two keys and three or four arguments\r\n"
	}
	name, value := args[0], own[0]
	retained := protocol.Request{Op: protocol.Acquire, Name: name, Value: own[1], Expiry: duration(own[2], time.Millisecond)}
	release := protocol.Request{Op: protocol.Release, Name: name, Value: value}
	if err := errors.Join(retained.Validate(), release.Validate()); err != nil {
		return fmt.Sprintf("-ERR %q\r\n", err)
	}
	q, server := s.queue(args[keys-1])
	notify := len(own) > 3 && q.Withdraw(protocol.Request{Inbox: own[3], Value: value})
	state := s.ask(protocol.Request{Op: protocol.Check, Name: name, Value: own[1]}).State
	if ttl := s.ask(protocol.Request{Op: protocol.Check, Name: name, Value: value}).TTL; s.ask(release).State == protocol.Yes {
		state = s.ask(retained).State
		notify = notify || ttl > retained.Expiry
	}
	if notify {
		q.Notify(server)
	}
	return ":" + strconv.Itoa(number(state)) + "\r\n"
}
