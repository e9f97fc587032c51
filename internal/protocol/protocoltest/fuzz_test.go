package protocoltest

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol"
)

// For any input, the server sends one reply to each command, or closes the connection. After that,
// the server still accepts new connections.
func FuzzServer(f *testing.F) {
	scripts := protocol.Scripts()
	wait := func(args string) string { return "EVALSHA " + scripts["wait"].Hash + " 2 " + args }
	hand := func(args string) string { return "EVALSHA " + scripts["handover"].Hash + " 2 " + args }
	book := func(script, args string) string { return "EVALSHA " + scripts[script].Hash + " 3 k l b " + args }
	withFence := func(script, args string) string { return "EVALSHA " + scripts[script].Hash + " " + args }
	for _, commands := range [][]string{
		{"PING"}, {"ping", "HELLO 3", "HELLO", "CLIENT SETINFO", "COMMAND"},
		{"SET k v NX PX 1000", "SET k w NX EX 1", "SET k v PX", "SET k v PX 0", "SET k v PX 9223372036854775807", "SET k", "SET"},
		{"EVALSHA " + scripts["check"].Hash + " 1 k v", "EVALSHA", "EVAL x", "EVAL x 1", "EVAL x 1 k", "EVAL x 1 k v"},
		{"EVALSHA " + scripts["acquire"].Hash + " 1 k v 1000", "EVALSHA " + scripts["acquire"].Hash + " 1 k v 1000"},
		{"EVALSHA " + scripts["extend"].Hash + " 1 k v", "EVALSHA " + scripts["extend"].Hash + " 1 k v -1"},
		{"EVALSHA " + scripts["acquire"].Hash + " 1 k v", "EVALSHA " + scripts["release"].Hash + " 1 k v"},
		{"SET k  PX 1000", ""},
		{"SUBSCRIBE a b", "PING", "PING x", "PUBLISH a x", "UNSUBSCRIBE a", "UNSUBSCRIBE", "UNSUBSCRIBE", "PUBLISH a x"},
		{"HELLO 3", "SUBSCRIBE a", "PING", "PUBLISH a x", "PUBSUB NUMSUB a", "PUBSUB CHANNELS a", "SUBSCRIBE", "PUBLISH a", "PUBSUB"},
		{"SET k v PX 1000", wait("k l w 1000 in 0 9 "), wait("k l w 1000 in 5 9 again"), wait("k l x 1000 in 9 9 listens"), wait("k l w 1000 in 5 9 listens again"),
			"HELLO 3", "SUBSCRIBE in", hand("k l v hand - "), hand("k l w leave in "), hand("k l x hand in  y"), wait("k l v 1000 in 0 9 next")},
		{"SET k v PX 1000", "HELLO 3", "SUBSCRIBE in", book("wait", "w 1000 in 0 9 queue_listens_book_7_900"),
			book("handover", "v hand_book_9_0 in "), book("handover", "w leave_book_7_0 in "),
			book("wait", "w 1000 in 0 9 book")},
		{wait("k l v 0 in 0 9 "), wait("k l v"), hand("k l v"), hand("k l  hand in ")},
		{withFence("vote+acquire", "2 k {k}f v 1000 1 0 0"), withFence("vote+acquire", "2 k {k}f v 1000 1 0 0"), withFence("raise+extend", "2 k {k}f v 1000 99"), withFence("raise+extend", "2 k {k}f w 1000 99")},
		{withFence("vote+wait", "4 k l {k}f g v 1000 in 0 9  2 9 50"), withFence("vote+wait", "3 k l g w 1000 in 0 9 again 0 0 50"), withFence("vote+wait", "3 k l {k}f v 1000 in 0 9 next 0 9 0")},
		{withFence("vote+acquire", "1 k v 1000 0 0 0"), withFence("vote+acquire", "3 k f g v 1000 1 0 0"), withFence("vote+acquire", "2 k"), withFence("raise+extend", "1 k v 1"), withFence("vote+acquire", "2 k g v x 0 0 -1"), "EVALSHA x 9 k v"},
		{"SET {k}f v PX 1000", withFence("vote+acquire", "2 k {k}f v 1000 1 0 0"), withFence("vote+acquire", "2 k {k}f v 0 1 0 0"), withFence("vote+acquire", "2 k  v 1000 1 0 0"), withFence("vote+acquire", "2 k {k}f v 1000 9999999999 0 0")},
	} {
		f.Add([]byte(strings.Join(commands, "\n")), true)
		f.Add([]byte(encode(commands)), false)
	}
	for _, raw := range []string{
		"*0\r\n", "*-1\r\n", "*1\r\n$-1\r\n\r\n", "*1\r\n$-5\r\n", "*1\r\n$4\r\nPINGxx", "*1000000000000\r\n", "*1\r\n$1000000000000\r\n", "*9223372036854775807\r\n",
		"*1\r\n$9223372036854775807\r\n", "*1\r\n$0\r\n\r\n", "PING\r\n", "\r\n", "*", "*1\r\n", "*1\n$4\nPING\r\n", "*+1\r\n$4\r\nPING\r\n", "*2\r\n$1\r\na\r\n:1\r\n",
	} {
		f.Add([]byte(raw), false)
	}
	f.Fuzz(func(t *testing.T, sent []byte, words bool) {
		if words { // one command per line
			sent = []byte(encode(strings.Split(string(sent), "\n")))
		}
		s := newServer()
		for name, script := range protocol.Scripts() {
			s.loaded[script.Hash] = name
		}
		c := &wire{in: bytes.NewReader(sent)}
		s.serve(s.open(c))
		if !c.closed {
			t.Error("the connection is still open after the end of the input")
		}
		commands, replies := 0, 0
		for _, n := range s.counts {
			commands += n
		}
		for r := bufio.NewReader(&c.out); ; replies++ {
			if _, err := r.Peek(1); err != nil {
				break
			}
			if err := readReply(r); err != nil {
				t.Fatalf("reply %d to %d commands is malformed: %v", replies, commands, err)
			}
		}
		// SUBSCRIBE and UNSUBSCRIBE get one reply per channel, so replies can outnumber commands.
		if replies < commands || replies > commands && s.counts["SUBSCRIBE"]+s.counts["UNSUBSCRIBE"] == 0 {
			t.Errorf("got %d replies to %d commands", replies, commands)
		}
		well := &wire{in: strings.NewReader("*1\r\n$4\r\nPING\r\n")}
		s.serve(s.open(well))
		if got := well.out.String(); got != "+PONG\r\n" {
			t.Errorf("got the reply %q to a PING after that, want PONG", got)
		}
	})
}

// encode returns the given commands in the Redis protocol. Spaces separate the words of a command. An
// underscore stands for a space within a word.
func encode(commands []string) string {
	var b strings.Builder
	for _, command := range commands {
		words := strings.Split(command, " ")
		fmt.Fprintf(&b, "*%d\r\n", len(words))
		for _, word := range words {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(word), strings.ReplaceAll(word, "_", " "))
		}
	}
	return b.String()
}

// wire is a connection that reads from a fixed buffer.
type wire struct {
	net.Conn
	in     io.Reader
	out    bytes.Buffer
	closed bool
}

func (w *wire) Read(b []byte) (int, error)  { return w.in.Read(b) }
func (w *wire) Write(b []byte) (int, error) { return w.out.Write(b) }

func (w *wire) Close() error {
	w.closed = true
	return nil
}

// readReply reads one reply of the server.
func readReply(r *bufio.Reader) error {
	line, err := r.ReadString('\n')
	if err != nil || !strings.HasSuffix(line, "\r\n") {
		return fmt.Errorf("%q, %v", line, err)
	}
	kind, rest := line[0], line[1:len(line)-2]
	switch n, err := strconv.Atoi(rest); {
	case kind == '+' || kind == '-':
		return nil
	case err != nil:
		return fmt.Errorf("%q", line)
	case kind == ':' || line == "$-1\r\n":
		return nil
	case kind == '$':
		text := make([]byte, n+2)
		if _, err := io.ReadFull(r, text); err != nil || string(text[n:]) != "\r\n" {
			return fmt.Errorf("%q, %v", text, err)
		}
		return nil
	case kind == '*' || kind == '%' || kind == '>':
		if kind == '%' {
			n *= 2
		}
		for range n {
			if err := readReply(r); err != nil {
				return err
			}
		}
		return nil
	}
	return fmt.Errorf("%q", line)
}
