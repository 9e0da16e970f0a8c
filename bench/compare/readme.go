package main

import (
	"strings"

	"weir/bench/compare/internal/flood"
	"weir/bench/internal/report"
)

// withFigures returns a README whose figures agree with the pages of results and of failovers.
func withFigures(readme, results, failovers string) string {
	caveat := noiseCaveat(results, "go", "single", "delay", "increx") + noiseCaveat(failovers, "failover")
	heading := tableHeading("what", "weir", "weir with `--primary`", "Redis")
	return withBlock(readme, "figures", heading+speedRows(results)+killRows(failovers)+caveat)
}

func speedRows(results string) string {
	row := func(title, name string, format func(float64) string) string {
		m := figuresOf(results, name, format)
		return tableRow(title, m.ring, m.primary, m.peer)
	}
	rows := row("**decisions a second,** from the Go client", "Go, "+throughput64.name, report.Figure) +
		row("in single calls", "single calls, "+single64.name, report.Figure) +
		row("against `INCREX`, which does less than the script", "INCREX, "+throughput64.name, report.Figure) +
		row("**latency,** median", "Go, "+returningLatency.name, inMilliseconds)
	if !report.IsNoisy(results, "go") {
		rows += row("99th percentile", "Go, "+returningTail.name, inMilliseconds)
	}
	return rows + row("median, with round trips of 5 ms", "README's request, returning callers: p50 (µs)", inMilliseconds) +
		row("**the chat route:** decisions a second, from the Go client", chatRows+"Go, "+throughput64.name, report.Figure) +
		row("in single calls", chatRows+"single calls, "+single64.name, report.Figure) +
		row("median latency", chatRows+"Go, "+returningLatency.name, inMilliseconds)
}

func inMilliseconds(microseconds float64) string { return report.Figure(microseconds/1000) + " ms" }

func killRows(failovers string) string {
	row := func(title, column, unit string) string {
		cells := []string{title}
		for _, server := range []string{flood.WeirName, flood.PrimaryName, quickSentinel} {
			cell := cellOf(failovers, column, killing, server)
			if cell != notMeasured {
				cell += unit
			}
			cells = append(cells, cell)
		}
		return tableRow(cells...)
	}
	return row("**one of three servers is killed:** a worker waits", "waited", " s") +
		row("requests without an answer", "unanswered", "") +
		row("requests allowed, but lost from the count", "lost", "")
}

func tableHeading(titles ...string) string {
	return tableRow(titles...) + strings.Repeat("|---", len(titles)) + "|\n"
}

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
