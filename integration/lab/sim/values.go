package sim

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"strings"
	"sync"
)

// A client without a generator takes its values from crypto/rand. The judge must know when each try begins, and the values
// break the ties of split votes, so the simulator supplies these random bytes.

// valueSize is the number of random bytes in a default value.
const valueSize = 17

// A valueReader is a replacement for crypto/rand.Reader. It is safe for concurrent use.
type valueReader struct {
	io.Reader // serves all other reads

	mu      sync.Mutex
	mutexes map[string]*mutex // by the goroutine that acquires the lock; guarded by mu
}

// defaultValues serves all worlds. TestMain installs it.
var defaultValues = valueReader{mutexes: make(map[string]*mutex)}

// Read begins a try if the calling goroutine draws a value for a mutex.
func (r *valueReader) Read(random []byte) (int, error) {
	id := goroutine()
	r.mu.Lock()
	m := r.mutexes[id]
	r.mu.Unlock()
	if m == nil || len(random) != valueSize {
		return r.Reader.Read(random)
	}
	_, text, _ := strings.Cut(m.beginTry(), "/")
	bytes, err := base64.StdEncoding.DecodeString(text)
	return copy(random, bytes), err
}

// drawFor assigns the next values of the calling goroutine to m, or to no mutex if m is nil.
func (r *valueReader) drawFor(m *mutex) {
	id := goroutine()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mutexes[id] = m; m == nil || !m.client.spec.defaultValues {
		delete(r.mutexes, id)
	}
}

// goroutine returns a text that identifies the calling goroutine.
func goroutine() string {
	stack := make([]byte, 32)
	id, _, _ := strings.Cut(string(stack[:runtime.Stack(stack, false)]), "[")
	return id
}

// defaultValue returns the value with the number n that the library makes for the given owner. Its first digits break ties
// as those of a generated value do.
func (c *client) defaultValue(owner string, n int) string {
	_, digits, _ := strings.Cut(c.formatValue(fmt.Sprintf("%s#%d", owner, n)), "/")
	sign := sha256.Sum256([]byte(owner))
	return fmt.Sprintf("%s/%.8s%s%010dA=", owner, digits, base64.StdEncoding.EncodeToString(sign[:3]), n)
}

// defaultParts matches the part of a default value after its owner, and captures the number of the value.
var defaultParts = regexp.MustCompile(`/[0-9]{8}.{4}0+([0-9]+)A=`)

// asGenerated returns the value that a generator would have returned instead of a default value. Delays and faults depend
// on this result, so a seed has the same network with both kinds of values.
func (c *client) asGenerated(value string) string {
	if !c.spec.defaultValues || value == "" {
		return value
	}
	return c.formatValue(defaultParts.ReplaceAllString(value, "#$1"))
}

// chooseValues lets most clients use default values. In some scenarios, it gives clients the drop-in's WithGenValueFunc
// instead, or overloads a client.
func (g *generator) chooseValues(s *scenario) {
	for i := range s.clients {
		c := &s.clients[i]
		if hasOneValue(s.seed) && !c.shared && !c.composite && g.chance(0.7) {
			c.useOneValue()
		}
		needsGenerator := c.valuesRecur || c.withoutQueues || c.composite
		c.defaultValues = !needsGenerator && g.chance(0.75)
	}
	if c := &s.clients[0]; hasOverload(s.seed) && c.defaultValues && !c.shared && !s.reconfigures {
		g.overload(s, c)
	}
}

// hasOneValue and hasOverload select the seeds whose scenarios chooseValues rewrites. The salts are chosen so that the
// seeds of the tests in this package keep their scenarios.
func hasOneValue(seed uint64) bool { return mix(seed, 0x10a8)%12 == 0 }
func hasOverload(seed uint64) bool { return mix(seed, 0x10ae)%12 == 0 }
