package protocol

import (
	"context"
	_ "embed" // for go:embed
	"fmt"
	"time"

	"github.com/redlatch/redlatch/internal/driver/role"
)

// A Registrar is a Pool that stores the configurations of its clients, so that clients can detect
// conflicts. Two clients with conflicting configurations could hold the same lock at the same time.
type Registrar interface {
	Asker

	// Register stores a client's configuration on the node. It returns the node's name and the configurations that
	// clients have registered there. The timeout of r has the same meaning as in a [Request], and the errors are the
	// same as those of Ask. Register is safe for concurrent use, and it is harmless to repeat a registration.
	Register(ctx context.Context, r Registration) (Registrations, error)
}

// A Registration contains the configuration that a client registers on a node. The zero value
// registers nothing.
type Registration struct {
	// Name is a proposed name for the node, used only if the node does not have one yet. It must be
	// random, so that two nodes never have the same name. It must not contain spaces. The Known
	// field is true if the client has already seen this name on the node, for example before the
	// node lost its data.
	Name  string
	Known bool

	// Configuration describes the client's configuration, in any format. The node stores it for the
	// duration TTL.
	Configuration string
	TTL           time.Duration

	Timeout time.Duration // the longest time to wait for the answer; 0 means that only the context limits the time
}

// Registrations describes a node and the configurations of its clients.
type Registrations struct {
	Name           string        // the node's name, or empty if it has none
	Age            time.Duration // how long the node has had its name; many years if named with Registration.Known set
	Configurations []string      // the registered configurations, without duplicates; Redis returns at most 64
}

// NameTTL is how long a node keeps its name after the last registration.
const NameTTL = 24 * time.Hour

var _ Registrar = (*Redis)(nil)

//go:embed scripts/register.lua
var registerText string

var registerScript = script(role.Repeatable, "0d8cd780d086cfe1dd5def4355afb46c8b115b3a", registerText)

const (
	nodeKey           = serverKeys + "node"
	configurationsKey = serverKeys + "configurations"
)

// Register implements [Registrar].
func (r *Redis) Register(ctx context.Context, m Registration) (Registrations, error) {
	known := "0"
	if m.Known {
		known = "1"
	}
	c := conversation{redis: r, ctx: ctx, start: time.Now(), Request: Request{Timeout: m.Timeout}}
	reply, err := c.eval(&registerScript, []any{
		"EVALSHA", registerScript.hash, int64(2), nodeKey, configurationsKey,
		m.Name, known, m.Configuration, m.TTL.Milliseconds(), NameTTL.Milliseconds(),
	})
	if err != nil {
		return Registrations{}, err
	}
	registrations, ok := registrationsOf(reply)
	if !ok {
		return Registrations{}, fmt.Errorf("pool: register: unexpected reply %.100q", fmt.Sprint(reply))
	}
	return registrations, nil
}

// registrationsOf parses the reply of register.lua.
func registrationsOf(reply any) (Registrations, bool) {
	elements, _ := reply.([]any)
	if len(elements) < 2 {
		return Registrations{}, false
	}
	r := tuple{elements: elements}
	m := Registrations{Age: ttlOf(max(r.number(0), 0)), Name: r.text(1)}
	for i := 2; i < len(elements); i++ {
		m.Configurations = append(m.Configurations, r.text(i))
	}
	if r.mistyped {
		return Registrations{}, false
	}
	return m, true
}
