package driver

import "sync/atomic"

// Marks records how the hooks of a go-redis client treat the arguments that count attempts: see package internal/goredis.
type Marks struct {
	Lost atomic.Bool // a hook has sent a command without its mark

	// Single commands and pipelines pass through different hooks.
	Single, Pipelined Prints
}

// Prints records how often hooks print a mark that they then pass on to a connection. It is safe for concurrent use.
type Prints struct {
	known atomic.Bool  // a mark has reached a connection
	most  atomic.Int32 // a lost update leaves a lower number, which only costs releases
}

// Note records that a mark has reached a connection after n prints.
func (p *Prints) Note(n int32) {
	if !p.Usual(n) {
		p.most.Store(n)
		p.known.Store(true)
	}
}

// Usual reports whether a mark has reached a connection after at least n prints.
func (p *Prints) Usual(n int32) bool { return p.known.Load() && n <= p.most.Load() }
