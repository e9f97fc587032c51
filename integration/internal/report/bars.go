package report

import (
	"fmt"
	"html"
	"strings"
)

// Bars is a bar chart with groups of horizontal bars.
type Bars struct {
	Title  string // what is compared
	Better string // tells the reader whether longer or shorter bars are better
	Groups []Group
}

// A Group is a set of bars that share a heading.
type Group struct {
	Heading string
	Bars    []Bar
}

// A Bar is a value and its labels.
type Bar struct {
	Name  string
	Value float64
	Text  string // the value with its unit
	Ours  bool   // whether to highlight the bar
}

// The layout, in pixels.
const (
	barsWidth  = 720
	barsLeft   = 130 // where the bars begin; their names are on the left
	barsRight  = 110 // the space for the texts on the right
	barHeight  = 16
	barStep    = 22
	groupSpace = 34
)

// SVG returns the chart as an SVG image.
func (b Bars) SVG() string {
	longest := 0.0
	for _, g := range b.Groups {
		for _, bar := range g.Bars {
			longest = max(longest, bar.Value)
		}
	}
	var body strings.Builder
	text := func(x, y int, attributes, s string) {
		fmt.Fprintf(&body, `<text x="%d" y="%d" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(s))
	}
	text(16, 28, `font-size="17" font-weight="bold"`, b.Title)
	text(16, 48, `fill="#666"`, b.Better)
	y := 48
	for _, g := range b.Groups {
		y += groupSpace
		text(16, y, `font-weight="bold"`, g.Heading)
		y += barStep / 2
		for _, bar := range g.Bars {
			colour, weight := "#b8bec6", "normal"
			if bar.Ours {
				colour, weight = "#0b5fb0", "bold"
			}
			width := max(2, int(bar.Value/longest*(barsWidth-barsLeft-barsRight)))
			style := fmt.Sprintf(`font-weight="%s"`, weight)
			text(barsLeft-8, y+barHeight-4, style+` text-anchor="end"`, bar.Name)
			fmt.Fprintf(&body, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`+"\n", barsLeft, y, width, barHeight, colour)
			text(barsLeft+width+8, y+barHeight-4, style, bar.Text)
			y += barStep
		}
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" font-family="Arial, Helvetica, sans-serif" font-size="13" fill="#222">
<rect width="100%%" height="100%%" fill="white"/>
%[3]s</svg>
`, barsWidth, y+12, &body)
}
