package main

import (
	"fmt"
	"strings"

	"weir/bench/compare/internal/flood"
	"weir/bench/internal/report"
)

// The rows of the results that the README's table shows for the search. Those of the chat route begin with chatRows.
var (
	batchedRow = "Go, " + throughput64.name
	singleRow  = singleName + ", " + single64.name
	latencyRow = "Go, " + returningLatency.name
)

// withFigures returns a README whose figures agree with the pages of results and of failovers.
func withFigures(readme, results, failovers string) string {
	table := tableHeading("what", "weir", "weir with `--primary`", "Redis") +
		speedRows(results, "chat route", chatRows) + speedRows(results, "search", "")
	caveat := noiseCaveat(results, "go", "single", "increx", "delay", "peers") + noiseCaveat(failovers, "failover")
	return withBlock(readme, "figures", table+furtherFigures(results, failovers)+caveat)
}

// speedRows returns the rows of a request, whose rows in the results begin with the prefix.
func speedRows(results, request, prefix string) string {
	row := func(title, name string, format func(float64) string) string {
		m := figuresOf(results, prefix+name, format)
		return tableRow(request+": "+title, m.ring, m.primary, m.peer)
	}
	return row("batched decisions a second", batchedRow, report.Figure) +
		row("single decisions a second", singleRow, report.Figure) +
		row("median latency", latencyRow, inMilliseconds)
}

// furtherFigures returns the list below the table. Its sentences judge nothing, so they are true with any figures.
func furtherFigures(results, failovers string) string {
	text := "\nMore on the search, with `--primary` in parentheses:\n\n" + killedServer(failovers)
	if !report.IsNoisy(results, "go") {
		tail := figuresOf(results, "Go, "+returningTail.name, inMilliseconds)
		text += fmt.Sprintf("- **The 99th percentile** is %s, against Redis' %s. [Short turns](bench/METHOD.md#turns) can understate it.\n",
			tail.ofWeir(), tail.peer)
	}
	far := figuresOf(results, "README's request, "+farMedian.name, inMilliseconds)
	text += fmt.Sprintf("- **With round trips of 5 ms,** the median is %s, against Redis' %s.\n", far.ofWeir(), far.peer)
	increx := "INCREX, " + throughput64.name
	return text + fmt.Sprintf("- In batches, weir has %s (%s) times the rate of Redis' **`INCREX`**, which does less than the script,\n"+
		"  and %s times that of the limiter **Gubernator**.\n",
		factorOf(results, increx), factorOf(results, withPrimary+increx), factorOf(results, "Gubernator, "+throughput64.name))
}

func killedServer(failovers string) string {
	column := func(name, unit string) figures {
		cell := func(server string) string { return cellOf(failovers, name, killing, server) + unit }
		return figures{ring: cell(flood.WeirName), primary: cell(flood.PrimaryName), peer: cell(quickSentinel)}
	}
	waited := column("waited", " s")
	unanswered := column("unanswered", "")
	lost := column("lost", "")
	return fmt.Sprintf("- **If a server is killed** at 400 requests a second, API workers wait %s, "+
		"against %s with Redis Sentinel and its timeout set to 1 s.\n"+
		"  weir leaves %s requests unanswered, and Redis %s. weir forgets %s allowed requests, and Redis %s.\n",
		waited.ofWeir(), waited.peer, unanswered.ofWeir(), unanswered.peer, lost.ofWeir(), lost.peer)
}

// ofWeir returns the ring's figure, and the primary's in parentheses.
func (f figures) ofWeir() string { return f.ring + " (" + f.primary + ")" }

func factorOf(results, row string) string {
	ratio, ok := ratioOf(results, row)
	if !ok {
		return notMeasured
	}
	return report.Figure(ratio)
}

func inMilliseconds(microseconds float64) string { return report.Figure(microseconds/1000) + " ms" }

func tableHeading(titles ...string) string {
	return tableRow(titles...) + strings.Repeat("|---", len(titles)) + "|\n"
}

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
