package main

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/bench/internal/flood"
	"weir/bench/report"
)

// withFigures returns a README whose figures agree with the pages of results and of failovers.
func withFigures(readme, results, failovers string) string {
	readme = withBlock(readme, "speed", speedTable(results)+"\n"+speedRemarks(results))
	return withBlock(readme, "failover", failoverTable(failovers))
}

func speedTable(results string) string {
	row := func(title, name string, format func(float64) string) string {
		m := mediansOf(results, name, format)
		return tableRow(title, m.ring, m.primary, m.peer)
	}
	return tableHeading("what", "weir", "weir with `--primary`", "Redis with a replica") +
		row("decisions a second, from the Go client", "Go, "+throughput64.name, inHundreds) +
		row("decisions a second, in single calls", "single calls, 64 connections: decisions/s", inHundreds) +
		row("latency, median", "Go, "+returningLatency.name, inMilliseconds) +
		row("latency, 99th percentile", "Go, "+returningTail.name, inMilliseconds)
}

// speedRemarks returns a sentence for each further comparison. None names a winner, because the next run may have another.
func speedRemarks(results string) string {
	const remarks = "- On a slow network, with round trips of 5 ms, a decision takes %s with weir, %s with `--primary`, and %s with Redis.\n" +
		"- With `INCREX`, which does less than the script, Redis makes %s decisions a second, against weir's %s, or %s with `--primary`.\n" +
		"- Three instances of Gubernator make %s decisions a second, against weir's %s.\n"
	slow := mediansOf(results, "README's request, returning callers: p50 (µs)", inMilliseconds)
	increx := mediansOf(results, "INCREX, "+throughput64.name, inHundreds)
	gubernator := mediansOf(results, "Gubernator, "+throughput64.name, inHundreds)
	return fmt.Sprintf(remarks,
		slow.ring, slow.primary, slow.peer,
		increx.peer, increx.ring, increx.primary,
		gubernator.peer, gubernator.ring)
}

// medians are the formatted figures of the sides of one comparison.
type medians struct{ ring, primary, peer string }

// mediansPattern matches the note of [report.Ratio], without its commas.
var mediansPattern = regexp.MustCompile(`^([\d.]+) against ([\d.]+)`)

func mediansOf(results, row string, format func(float64) string) medians {
	side := func(row string, i int) string {
		found := mediansPattern.FindStringSubmatch(strings.ReplaceAll(cellOf(results, "medians", row), ",", ""))
		if found == nil {
			return notMeasured
		}
		value, _ := strconv.ParseFloat(found[i], 64)
		return format(value)
	}
	return medians{ring: side(row, 1), primary: side(withPrimary+row, 1), peer: side(row, 2)}
}

func inHundreds(n float64) string { return report.Count(uint64(math.Round(n/100)) * 100) }

func inMilliseconds(microseconds float64) string { return fmt.Sprintf("%.2f ms", microseconds/1000) }

func failoverTable(failovers string) string {
	row := func(title, event, column, unit string) string {
		cells := []string{title}
		for _, server := range []string{flood.WeirName, flood.PrimaryName, quickSentinel} {
			cell := cellOf(failovers, column, event, server)
			if cell != notMeasured {
				cell += unit
			}
			cells = append(cells, cell)
		}
		return tableRow(cells...)
	}
	rows := func(title, event string) string {
		return row("**"+title+":** a worker waits", event, "waited", " s") +
			row("requests without an answer", event, "unanswered", "") +
			row("requests allowed, but lost from the count", event, "lost", "")
	}
	return tableHeading("one of three servers", "weir", "weir with `--primary`", "Redis with Sentinel") +
		rows("is killed", killing) +
		rows("vanishes", vanishing)
}

// cellOf returns a column of the first row of a page's tables that begins with these cells.
func cellOf(page, column string, first ...string) string {
	at := -1 // the column's index in the current table
	for line := range strings.Lines(page) {
		cells := strings.Split(strings.Trim(line, "|\r\n"), "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		switch {
		case at < 0:
			at = slices.Index(cells, column)
		case at >= len(cells): // the table has ended
			at = -1
		case slices.Equal(cells[:min(len(first), at)], first):
			return cells[at]
		}
	}
	return notMeasured
}

func tableHeading(titles ...string) string {
	return tableRow(titles...) + strings.Repeat("|---", len(titles)) + "|\n"
}

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
