package demo

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
)

// intro returns the lines that the demo shows first. They describe the replicas, the lock and the servers.
func (r *runner) intro() []line {
	intro := []line{
		{{bold, "redlatch demo"}, {plain, fmt.Sprintf(": %s one lock in turn", processes(r.Replicas))}},
		{{dim, "lock     "}, {plain, r.lock}, {dim, "  for " + wording.Duration(r.For)}},
	}
	kind := "your own"
	if r.embedded != nil {
		kind = "compatible with Redis, started by the demo"
	}
	if len(r.names) == 1 {
		return append(intro, line{{dim, "server   "}, {plain, r.names[0]}, {dim, "  " + kind}})
	}
	head := "servers  "
	for addrs := range slices.Chunk(r.names, 3) {
		intro = append(intro, line{{dim, head}, {plain, strings.Join(addrs, " ")}})
		head = "         "
	}
	rule := fmt.Sprintf("%s; %d of %d must grant the lock", kind, len(r.names)/2+1, len(r.names))
	intro = append(intro, line{{dim, head + rule}})
	if r.stopsNode() {
		intro = append(intro, line{{dim, head + "server 1 stops during the demo, and starts again later"}})
	}
	return intro
}

func processes(n int) string {
	if n == 1 {
		return "1 process uses"
	}
	return fmt.Sprintf("%d processes use", n)
}
