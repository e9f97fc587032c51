package driver

import "github.com/redlatch/redlatch/pool"

// A Node is a [pool.Redis] whose ID method returns the underlying Redis client.
type Node struct {
	*pool.Redis
	client any
}

var (
	_ pool.Bounded    = (*Node)(nil)
	_ pool.Identified = (*Node)(nil)
)

// NewNode returns a node that sends its commands through c. The methods of c must return when their
// context is done or their timeout has passed.
func NewNode(client any, c pool.Commander) *Node { return &Node{pool.NewRedis(c), client} }

// Bounded implements [pool.Bounded].
func (n *Node) Bounded() bool { return true }

// ID implements [pool.Identified]. Two nodes have the same ID if they use the same client.
func (n *Node) ID() any { return n.client }
