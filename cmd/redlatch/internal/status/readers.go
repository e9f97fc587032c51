package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
)

// Shared reports whether readers hold the lock. Their number is 0 if the servers cannot report it.
func (l Lock) Shared() bool { return l.Owner == protocol.ReadersMarker }

// Shared is like [Lock.Shared].
func (r Row) Shared() bool { return r.Owner == protocol.ReadersMarker }

// readerValues returns the sorted values of the readers that hold the lock: see [survey.Readers].
func readerValues(c *servers.Configuration, replies []servers.Reply[protocol.Record]) (values []string) {
	byID := make(map[protocol.ReaderIDs]string)
	for _, reply := range replies {
		for _, value := range reply.Value.Readers {
			byID[protocol.NewReaderIDs([]string{value})] = value
		}
	}
	ids, _ := survey.Readers(c.Rule(), entriesOf(replies))
	for _, id := range ids {
		values = append(values, byID[protocol.ReaderIDs(id)])
	}
	slices.Sort(values)
	return values
}

// readersText returns a text such as "3 readers". The number 0 is unknown.
func readersText(n int) string {
	switch n {
	case 0:
		return "readers"
	case 1:
		return "1 reader"
	}
	return fmt.Sprint(n, " readers")
}

// readerLines names the first readers, one on each line.
func (l Lock) readerLines() string {
	var b strings.Builder
	for _, value := range l.ReaderValues[:min(len(l.ReaderValues), maxShown)] {
		fmt.Fprintf(&b, "  reader: %s\n", Describe(value))
	}
	if more := l.Readers - maxShown; more > 0 {
		fmt.Fprintf(&b, "  and %d more\n", more)
	}
	return b.String()
}
