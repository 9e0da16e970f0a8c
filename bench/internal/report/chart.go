package report

import (
	"fmt"
	"html"
	"io"
	"slices"
	"strings"
)

// Bar is a ratio of weir to Redis in the chart.
type Bar struct {
	Group         string // the measurement, as "load: figure (unit)"
	Series        string // the client and the layout
	Ratio         float64
	LowerIsBetter bool
}

// The layout of the chart, in pixels.
const (
	chartWidth = 720
	margin     = 20
	barsBegin  = 330
	barsWidth  = 320
	barHeight  = 13
	barStep    = 16
	groupGap   = 14
)

// colours are those of the series. They suit colour-blind readers.
var colours = []string{"#0072b2", "#e69f00", "#009e73", "#cc79a7"}

// chart is an SVG image that grows downwards.
type chart struct {
	strings.Builder
	y      int
	series []string
}

// WriteChart writes the bars as an SVG image. It has its own background, so that it suits any page.
func WriteChart(w io.Writer, bars []Bar) error {
	const title = "The README's request: three nodes of weir ÷ Redis with a replica"
	c := &chart{y: 32, series: distinct(bars, func(b Bar) string { return b.Series })}
	c.text(margin, c.y, `font-size="16" font-weight="600"`, title)
	c.y += 20
	c.text(margin, c.y, `fill="#59636e"`, "The ring is the default; --primary gives one node all counts.")
	c.panel("Time: shorter is better", slices.DeleteFunc(slices.Clone(bars), func(b Bar) bool { return !b.LowerIsBetter }))
	c.panel("Throughput: longer is better", slices.DeleteFunc(slices.Clone(bars), func(b Bar) bool { return b.LowerIsBetter }))
	return c.write(w, title)
}

// write writes the chart in its frame.
func (c *chart) write(w io.Writer, title string) error {
	_, err := fmt.Fprintf(w, `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" role="img" font-family="system-ui, sans-serif" font-size="13" fill="#1f2328">
<title>%[3]s</title>
<rect x="0.5" y="0.5" width="%[4]d" height="%[5]d" rx="6" fill="#fff" stroke="#d0d7de"/>
%[6]s</svg>
`, chartWidth, c.y+margin, html.EscapeString(title), chartWidth-1, c.y+margin-1, c.String())
	return err
}

// panel draws bars that share a scale, and a line where weir equals Redis.
func (c *chart) panel(heading string, bars []Bar) {
	if len(bars) == 0 {
		return
	}
	longest := 1.25
	for _, b := range bars {
		longest = max(longest, b.Ratio)
	}
	one := barsWidth / longest
	c.y += 36
	c.text(margin, c.y, `font-weight="600"`, heading)
	c.text(barsBegin+int(one), c.y, `text-anchor="middle" fill="#59636e"`, "Redis = 1×")
	top := c.y + 6
	for _, group := range distinct(bars, groupOf) {
		c.y += groupGap
		load, figure, _ := strings.Cut(group, ": ")
		c.text(margin, c.y+11, "", load)
		c.text(margin, c.y+27, `fill="#59636e"`, strings.NewReplacer("p50 (µs)", "median latency", "µs", "time").Replace(figure))
		for _, b := range bars {
			if b.Group == group {
				c.bar(b, one)
			}
		}
	}
	fmt.Fprintf(c, `<path d="M%.1f %dV%d" stroke="#1f2328" stroke-dasharray="4 3"/>`+"\n", barsBegin+one, top, c.y+4)
}

// bar draws a bar with its labels; one is the length of the ratio 1.
func (c *chart) bar(b Bar, one float64) {
	colour := colours[slices.Index(c.series, b.Series)%len(colours)]
	c.text(barsBegin-8, c.y+11, `font-size="11" text-anchor="end" fill="#59636e"`, b.Series)
	fmt.Fprintf(c, `<rect x="%d" y="%d" width="%.1f" height="%d" fill="%s"/>`+"\n", barsBegin, c.y, b.Ratio*one, barHeight, colour)
	c.text(chartWidth-margin, c.y+11, `font-size="12" text-anchor="end"`, Figure(b.Ratio)+Times)
	c.y += barStep
}

func (c *chart) text(x, y int, attributes, text string) {
	fmt.Fprintf(c, "<text %s>%s</text>\n", strings.TrimSpace(fmt.Sprintf(`x="%d" y="%d" %s`, x, y, attributes)), html.EscapeString(text))
}

func groupOf(b Bar) string { return b.Group }

// distinct returns the values of a field in the order of their first appearance.
func distinct(bars []Bar, field func(Bar) string) (values []string) {
	for _, b := range bars {
		if !slices.Contains(values, field(b)) {
			values = append(values, field(b))
		}
	}
	return values
}
