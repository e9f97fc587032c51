package check

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/redlatch/redlatch/internal/display"
)

// columns is the maximum number of nodes in one table.
const columns = 5

// legend explains the rows of nodeTable whose names are not enough.
const legend = `name: the random name by which clients with several servers identify a server; "none" until such a client uses it
log:  whether the server writes each change to its append-only file (the settings appendonly and appendfsync)

`

// String formats the report: tables of the nodes, the registered configurations, the findings, and the conclusion.
func (r Report) String() string {
	var b strings.Builder
	if r.Configuration != "" {
		fmt.Fprintf(&b, "configuration %s\n\n", r.Configuration)
	}
	for from := 0; from < len(r.Nodes); from += columns {
		writeTable(&b, nodeTable(r.Nodes[from:min(from+columns, len(r.Nodes))]))
		b.WriteByte('\n')
	}
	if len(r.Nodes) > 0 {
		b.WriteString(legend)
	}
	if len(r.Others) > 0 {
		rows := [][]string{{"clients use", "which is", "registered on"}}
		for _, c := range r.Others {
			rows = append(rows, []string{c.Text, string(c.Is), display.Nodes(c.Nodes)})
		}
		writeTable(&b, rows)
		b.WriteByte('\n')
	}
	for _, f := range r.Findings {
		fmt.Fprintf(&b, "%-8s %s%s\n", f.Severity, f.about(), f.Text)
	}
	if len(r.Findings) > 0 {
		b.WriteByte('\n')
	}
	b.WriteString(r.Conclusion + "\n")
	return b.String()
}

// nodeTable returns a table with one column for each node and one row for each property, such as the role.
func nodeTable(nodes []NodeReport) [][]string {
	rows := []struct {
		name string
		of   func(n NodeReport) string
	}{
		{"server", func(n NodeReport) string { return display.Nodes([]int{n.Node}) }},
		{"answers", func(n NodeReport) string {
			if n.Error != "" {
				return "no"
			}
			return "in " + n.RoundTrip.Round(10*time.Microsecond).String()
		}},
		{"version", func(n NodeReport) string { return strings.TrimSpace(n.Server + " " + n.Version) }},
		{"role", func(n NodeReport) string {
			if n.Mode == "cluster" && n.Role != "" {
				return n.Role + " of a cluster"
			}
			return n.Role
		}},
		{"up for", func(n NodeReport) string { return durationOr(n.Uptime) }},
		{"run id", func(n NodeReport) string { return shortened(n.RunID) }},
		{"name", func(n NodeReport) string {
			if n.Name == "" && n.Registrations.State == AbilityYes {
				return "none"
			}
			return n.Name
		}},
		{"log", func(n NodeReport) string {
			return strings.TrimSuffix(n.Persistence.Log+", fsync "+n.Persistence.Fsync, ", fsync ")
		}},
		{"snapshots", func(n NodeReport) string { return n.Persistence.Snapshots }},
		{"memory", func(n NodeReport) string { return memoryOf(n.Memory) }},
		{"replicas", func(n NodeReport) string {
			if n.Replicas < 0 {
				return ""
			}
			if m := n.MinReplicas; m.LimitsWrites() {
				return fmt.Sprintf("%d, needs %d within %v", n.Replicas, m.ToWrite, m.MaxLag)
			}
			return fmt.Sprint(n.Replicas)
		}},
		{"clock", func(n NodeReport) string {
			if n.Clock == nil {
				return ""
			}
			return fmt.Sprintf("%s ± %s", signed(n.Clock.Offset), display.Duration(n.Clock.Error))
		}},
		{"locks", func(n NodeReport) string { return string(n.Locks.State) }},
		{"wait queue", func(n NodeReport) string { return string(n.Queue.State) }},
		{"notifications", func(n NodeReport) string { return string(n.Notifications.State) }},
		{"fencing tokens", func(n NodeReport) string { return string(n.Fences.State) }},
		{"restart guard", func(n NodeReport) string { return string(n.Guard.State) }},
		{"protection", func(n NodeReport) string { return string(n.Protection.Kind) }},
	}
	var table [][]string
	for _, row := range rows {
		cells := []string{row.name}
		for _, n := range nodes {
			cell := row.of(n)
			switch {
			case n.Error != "" && cell == string(AbilityUnknown):
				cell = "" // a node that does not answer has empty cells
			case cell == "" && n.Error == "":
				cell = "unknown"
			}
			cells = append(cells, cell)
		}
		table = append(table, cells)
	}
	return table
}

// writeTable writes rows with their columns aligned.
func writeTable(b *strings.Builder, rows [][]string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			line.WriteString(cell + strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+2))
		}
		b.WriteString(strings.TrimRight(line.String(), " ") + "\n")
	}
}

func durationOr(d time.Duration) string {
	if d < 0 {
		return ""
	}
	return d.String()
}

// shortened returns the first 12 characters of id, which are enough to tell identifiers apart.
func shortened(id string) string { return fmt.Sprintf("%.12s", id) }

func memoryOf(m Memory) string {
	used := "?"
	if m.Used >= 0 {
		used = megabytes(m.Used)
	}
	switch {
	case m.Max < 0:
		return ""
	case m.Max == 0:
		return used + ", no limit"
	}
	return fmt.Sprintf("%s of %s, %s", used, megabytes(m.Max), cmp.Or(m.Policy, "unknown policy"))
}

func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }

func signed(d time.Duration) string {
	if d < 0 {
		return "-" + display.Duration(-d)
	}
	return "+" + display.Duration(d)
}

func (f Finding) about() string {
	if len(f.Nodes) == 0 {
		return ""
	}
	return display.Nodes(f.Nodes) + ": "
}
