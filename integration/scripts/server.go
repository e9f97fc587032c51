// Package scripts tests the Lua scripts of package protocol on miniredis, a Redis server that is written in Go. The tests
// need no Docker. They run in virtual time, so they can check times exactly.
package scripts

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"
	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/redigo"
)

// A Server is a miniredis server whose keys expire as time passes. Its INFO reply includes the run ID and the
// replication ID, which the scripts use to detect data loss. In a synctest bubble, the server uses the bubble's clock.
type Server struct {
	*miniredis.Miniredis

	mu       sync.Mutex
	ids      IDs               // guarded by mu
	stats    string            // guarded by mu
	sections map[string]string // the sections of INFO that a test has set; guarded by mu
	denied   map[string]string // the error for each command that the user may not run; guarded by mu
	commands []string          // the commands since the last call of Commands; guarded by mu
}

// IDs contains the ids in the server's reply to INFO.
type IDs struct {
	Run          string // changes at each start
	Replication  string // changes when the server may have lost writes
	SecondOffset int    // the offset up to which the previous replication id is valid, or -1
}

// NewServer starts a server that stops when the test ends.
func NewServer(t testing.TB) *Server {
	s := &Server{Miniredis: miniredis.NewMiniRedis(), ids: IDs{"a1", "b1", -1}, sections: make(map[string]string), denied: make(map[string]string)}
	t.Cleanup(s.Close)
	s.ClockTTL(true)
	s.dial(t).Close() // starts the server
	s.Server().SetPreHook(s.answer)
	return s
}

// SetIDs sets the ids that INFO reports.
func (s *Server) SetIDs(ids IDs) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ids = ids
}

// SetStats sets the text that INFO commandstats reports.
func (s *Server) SetStats(stats string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats = stats
}

// SetInfo sets the text of a section of INFO, which then no longer follows [Server.SetIDs]. The default sections lack the
// uptime, so they do not tell a look who the server is.
func (s *Server) SetInfo(section, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sections[section] = text
}

// Refuse makes the server reject a command with the given error, even in scripts, until the next call of [Server.Deny].
func (s *Server) Refuse(command, message string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.denied[command] = message
}

// Deny makes the server reject the given commands, even in scripts. The server accepts all other commands.
func (s *Server) Deny(commands ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.denied)
	for _, command := range commands {
		s.denied[command] = "NOPERM this user has no permissions to run the '" + strings.ToLower(command) + "' command"
	}
}

// TakeCommands returns the names of all commands that the server has received since the last call, and forgets them. The result
// includes commands that scripts have run.
func (s *Server) TakeCommands() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	commands := s.commands
	s.commands = nil
	return commands
}

// answer intercepts commands before miniredis runs them. It rejects denied commands, and serves the INFO sections that
// miniredis does not support. For any other command it returns false, and miniredis handles the command.
func (s *Server) answer(c *server.Peer, command string, args ...string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commands = append(s.commands, command)
	if refusal := s.denied[command]; refusal != "" {
		c.WriteError(refusal)
		return true
	}
	if command == "INFO" && len(args) == 1 && s.sections[args[0]] != "" {
		c.WriteBulk(s.sections[args[0]])
		return true
	}
	if command == "INFO" && slices.Equal(args, []string{"server"}) {
		c.WriteBulk(fmt.Sprintf("# Server\r\nredis_version:7.4.0\r\nrun_id:%s\r\n", s.ids.Run))
		return true
	}
	if command == "INFO" && slices.Equal(args, []string{"replication"}) {
		c.WriteBulk(fmt.Sprintf("# Replication\r\nrole:master\r\nmaster_replid:%s\r\nmaster_replid2:0\r\nsecond_repl_offset:%d\r\n",
			s.ids.Replication, s.ids.SecondOffset))
		return true
	}
	if command == "INFO" && slices.Equal(args, []string{"commandstats"}) {
		c.WriteBulk("# Commandstats\r\n" + s.stats)
		return true
	}
	return false
}

func (s *Server) dial(t testing.TB) redis.Conn {
	t.Helper()
	conn, err := s.Dial()
	if err != nil {
		t.Fatal(err)
	}
	return redis.NewConn(conn, 0, 0)
}

// Node returns a protocol.Redis that is connected to the server.
func (s *Server) Node(t testing.TB) *protocol.Redis {
	p := &redis.Pool{MaxIdle: 10, Dial: func() (redis.Conn, error) { return s.dial(t), nil }}
	t.Cleanup(func() { p.Close() })
	return protocol.NewRedis(redigo.NewPool(p).(interface{ Commander() protocol.Commander }).Commander())
}

// Keys returns a description of each key, sorted by name. A description shows the key's contents and its time to live.
// For a sorted set, the contents are the members and their scores.
func (s *Server) Keys() []string {
	var keys []string
	for _, key := range s.Miniredis.Keys() {
		value := ""
		if s.Type(key) == "string" {
			value, _ = s.Get(key)
		} else {
			members, _ := s.ZMembers(key)
			for i, member := range members {
				score, _ := s.ZScore(key, member)
				members[i] = fmt.Sprintf("%q %.0f", member, score)
			}
			value = strings.Join(members, ", ")
		}
		ttl := "for ever"
		if left := s.TTL(key); left > 0 {
			ttl = left.Round(time.Microsecond).String()
		}
		keys = append(keys, fmt.Sprintf("%s = %s, %s", key, value, ttl))
	}
	return keys
}
