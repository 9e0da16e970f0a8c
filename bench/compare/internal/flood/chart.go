package flood

import (
	"fmt"
	"math"
	"strings"
)

// The names of the servers in results.
const (
	WeirName    = "weir"
	PrimaryName = "primary" // weir with --primary
	RedisName   = "Redis"
)

// The layout of a panel, in pixels.
const (
	panelWidth  = 250
	panelHeight = 200
	panelBottom = 285
)

// series is a line in each panel.
type series struct {
	server       string
	isNew        bool
	label, style string
}

var allSeries = []series{
	{WeirName, false, "weir, a ring of three", `stroke="#0072b2"`},
	{WeirName, true, "new organisations", `stroke="#0072b2" stroke-dasharray="5 4"`},
	{RedisName, false, "one Redis", `stroke="#e69f00"`},
	{RedisName, true, "new organisations", `stroke="#e69f00" stroke-dasharray="5 4"`},
}

type chart struct{ strings.Builder }

// Chart returns an SVG image of answered decisions against offered load. It leaves out rows in which a node fails,
// and the primary, which has only one point for each line.
func Chart(results []*Result) string {
	const title = "Answered decisions a second against offered load"
	byList := map[int][]*Result{}
	for _, r := range results {
		if r.Row.End == 0 && r.Server != PrimaryName {
			byList[r.Row.Flood.List] = append(byList[r.Row.Flood.List], r)
		}
	}
	var c chart
	c.add(`<svg xmlns="http://www.w3.org/2000/svg" width="720" height="375" viewBox="0 0 720 375" role="img" font-family="system-ui, sans-serif" font-size="12" fill="#1f2328">`)
	c.add(`<title>%s</title>`, title)
	c.add(`<rect x="0.5" y="0.5" width="719" height="374" rx="6" fill="#fff" stroke="#d0d7de"/>`)
	c.add(`<text x="20" y="32" font-size="16" font-weight="600">%s</text>`, title)
	c.panel(80, "Single requests", byList[1])
	c.panel(435, "Lists or pipelines of 100", byList[100])
	for i, s := range allSeries {
		c.add(`<path d="M%d 351h24" stroke-width="2" %s/>`, 30+170*i, s.style)
		c.add(`<text x="%d" y="355">%s</text>`, 60+170*i, s.label)
	}
	c.add(`</svg>`)
	return c.String()
}

// panel draws results on linear axes that begin at 0.
func (c *chart) panel(left int, heading string, results []*Result) {
	const steps = 4
	widest := 1
	highest := float64(steps)
	for _, r := range results {
		widest = max(widest, r.Row.Flood.Connections)
		highest = max(highest, r.Flood.perSecond())
	}
	step := roundUp(highest / steps)
	c.add(`<text x="%d" y="66" font-weight="600">%s</text>`, left, heading)
	c.add(`<text x="%d" y="%d" text-anchor="middle">connections, each with one call under way</text>`, left+panelWidth/2, panelBottom+38)
	for i := range steps + 1 {
		y := panelBottom - i*panelHeight/steps
		c.add(`<path d="M%d %dh%d" stroke="#d0d7de"/>`, left, y, panelWidth)
		c.add(`<text x="%d" y="%d" text-anchor="end">%s</text>`, left-8, y+4, count(i*int(step)))
		c.add(`<text x="%d" y="%d" text-anchor="middle">%s</text>`, left+i*panelWidth/steps, panelBottom+18, count(i*widest/steps))
	}
	for _, s := range allSeries {
		var points []string
		for _, r := range results {
			if s.has(r) {
				x := left + panelWidth*r.Row.Flood.Connections/widest
				y := panelBottom - panelHeight*r.Flood.perSecond()/(steps*step)
				c.add(`<circle cx="%d" cy="%.1f" r="2.5"/>`, x, y)
				points = append(points, fmt.Sprintf("%d,%.1f", x, y))
			}
		}
		c.add(`<polyline points="%s" fill="none" stroke-width="2" %s/>`, strings.Join(points, " "), s.style)
	}
}

func (s series) has(r *Result) bool { return r.Server == s.server && r.Row.Flood.New == s.isNew }

func (c *chart) add(format string, args ...any) { fmt.Fprintf(c, format+"\n", args...) }

// roundUp rounds up to one significant digit.
func roundUp(v float64) float64 {
	unit := math.Pow10(int(math.Log10(v)))
	return math.Ceil(v/unit) * unit
}
