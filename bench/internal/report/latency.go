package report

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"

	"weir/internal/english"
)

// Point is the latency at one rate, in microseconds.
type Point struct {
	Rate, P50, P99 float64
	Kept           bool // the step has kept the goal
	Failed         bool // some calls have failed or were degraded, so the latency is not that of all
}

const (
	keptColour   = "#1a7f37"
	missedColour = "#cf222e"
)

// The plot of the latency chart, in pixels.
const (
	plotLeft   = 90
	plotWidth  = 580
	plotBottom = 330
	plotHeight = 270
)

// WriteLatencyChart writes latency against load as an SVG image, with a line at the goal for the p99. It needs a point.
func WriteLatencyChart(w io.Writer, points []Point, goal float64) error {
	const title = "Latency against load"
	points = slices.SortedStableFunc(slices.Values(points), func(a, b Point) int { return cmp.Compare(a.Rate, b.Rate) })
	maxRate := points[len(points)-1].Rate
	slowest := max(goal, 1000)
	for _, p := range points {
		slowest = max(slowest, p.P99)
	}
	const floor = 100 // microseconds; the scale is logarithmic from here
	decades := math.Ceil(math.Log10(slowest / floor))
	x := func(rate float64) int { return plotLeft + int(plotWidth*rate/maxRate) }
	y := func(micros float64) int { return plotBottom - int(plotHeight*math.Log10(max(micros/floor, 1))/decades) }

	c := &chart{y: plotBottom + 44}
	c.text(margin, 32, `font-size="16" font-weight="600"`, title)
	for decade := range int(decades) + 1 {
		micros := floor * math.Pow10(decade)
		fmt.Fprintf(c, `<path d="M%d %dh%d" stroke="#d0d7de"/>`+"\n", plotLeft, y(micros), plotWidth)
		c.text(plotLeft-8, y(micros)+4, `text-anchor="end"`, fmt.Sprintf("%g ms", micros/1000))
	}
	for quarter := range 5 {
		rate := maxRate * float64(quarter) / 4
		c.text(x(rate), plotBottom+20, `text-anchor="middle"`, english.Number(int64(rate)))
	}
	c.text(x(maxRate/2), c.y, `text-anchor="middle" fill="#59636e"`, "calls a second")
	fmt.Fprintf(c, `<path d="M%d %dh%d" stroke="#1f2328" stroke-dasharray="4 3"/>`+"\n", plotLeft, y(goal), plotWidth)
	c.text(plotLeft+plotWidth+6, y(goal)+4, "", "goal")
	for i, name := range []string{"p50", "p99"} {
		c.text(plotLeft+plotWidth-100+55*i, 32, fmt.Sprintf(`font-weight="600" fill="%s"`, colours[i]), "● "+name)
		line := ""
		for _, p := range points {
			micros := []float64{p.P50, p.P99}[i]
			if micros == 0 {
				continue // no call was answered
			}
			line += fmt.Sprintf("%d,%d ", x(p.Rate), y(micros))
			fmt.Fprintf(c, `<circle cx="%d" cy="%d" r="3" fill="%s"/>`+"\n", x(p.Rate), y(micros), colours[i])
		}
		fmt.Fprintf(c, `<polyline points="%s" fill="none" stroke="%s" stroke-width="2"/>`+"\n", line, colours[i])
	}
	c.verdicts(points, x, y)
	return c.write(w, title)
}

// verdicts marks the steps that have missed the goal, and the highest rate that has kept it. The points are sorted.
func (c *chart) verdicts(points []Point, x, y func(float64) int) {
	highest := 0.0
	for _, p := range points {
		switch {
		case p.Kept:
			highest = p.Rate
		case p.Failed:
			fmt.Fprintf(c, `<path class="failed" d="M%d %dm-7-7l14 14m0-14l-14 14" stroke="%s" stroke-width="3"/>`+"\n", x(p.Rate), y(p.P99), missedColour)
		default:
			fmt.Fprintf(c, `<circle class="slow" cx="%d" cy="%d" r="7" fill="none" stroke="%s" stroke-width="2"/>`+"\n", x(p.Rate), y(p.P99), missedColour)
		}
	}
	c.y += 28
	c.text(chartWidth-margin, c.y, `text-anchor="end" fill="`+missedColour+`"`, "○ p99 above the goal\u2003× failed or degraded calls")
	if highest == 0 {
		c.text(margin, c.y, `font-weight="600" fill="`+missedColour+`"`, "No step kept the goal")
		return
	}
	fmt.Fprintf(c, `<path class="result" d="M%d %dv-%d" stroke="%s" stroke-width="2"/>`+"\n", x(highest), plotBottom, plotHeight, keptColour)
	c.text(margin, c.y, `font-weight="600" fill="`+keptColour+`"`, "Kept the goal at "+english.Number(int64(highest))+" calls a second")
}
