package main

import (
	"io"

	"weir/bench/internal/report"
)

// chartOf returns a function that draws the chart from the tables of a page, so that the two cannot disagree.
func chartOf(results string) func(io.Writer) error {
	return func(w io.Writer) error { return report.WriteChart(w, barsOf(results)) }
}

// barsOf returns a bar for each row of the chart that a page has. Only some parts measure a primary.
func barsOf(results string) (bars []report.Bar) {
	add := func(row string, bar report.Bar) {
		if ratio, ok := ratioOf(results, row); ok {
			bar.Ratio = ratio
			bars = append(bars, bar)
		}
	}
	for _, m := range []*measure{returningLatency, serversCPU, throughput64, throughput512} {
		for _, l := range []language{golang, javaScript, python} {
			row := string(l) + ", " + m.name
			add(row, report.Bar{Group: m.name, Series: string(l) + ", ring", LowerIsBetter: m.lowerIsBetter})
			add(withPrimary+row, report.Bar{Group: m.name, Series: string(l) + ", primary", LowerIsBetter: m.lowerIsBetter})
		}
	}
	for _, m := range []*measure{single64, single600} {
		row := singleName + ", " + m.name
		add(row, report.Bar{Group: row, Series: "ring"})
		add(withPrimary+row, report.Bar{Group: row, Series: "primary"})
	}
	return bars
}
