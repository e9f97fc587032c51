package display

import (
	"fmt"
	"strings"
	"time"
)

// Duration formats d with about three significant digits.
func Duration(d time.Duration) string {
	switch {
	case d >= 10*time.Second:
		return d.Round(time.Second).String()
	case d >= time.Second:
		return d.Round(10 * time.Millisecond).String()
	case d >= time.Millisecond:
		return d.Round(100 * time.Microsecond).String()
	}
	return d.Round(time.Microsecond).String()
}

// Nodes formats the indices of nodes: "#0 #2".
func Nodes(nodes []int) string {
	var all []string
	for _, i := range nodes {
		all = append(all, fmt.Sprint("#", i))
	}
	return strings.Join(all, " ")
}
