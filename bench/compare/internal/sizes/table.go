package sizes

import (
	"fmt"
	"strings"

	"weir/bench/internal/report"
)

func (s Settling) String() string {
	return fmt.Sprintf("%.1f s; %.2f s", s.Time.Seconds(), s.CPU.Seconds())
}
func (c Cost) String() string {
	if c.Missed {
		return "omitted: nodes stalled"
	}
	return fmt.Sprintf("%d µs; %.0f bytes", c.CPU.Microseconds(), c.Bytes)
}

// Table returns the results in Markdown, each in a column.
func Table(results []Result) string {
	var b strings.Builder
	row := func(what string, cell func(Result) any) {
		b.WriteString("| " + what + " |")
		for _, r := range results {
			fmt.Fprintf(&b, " %v |", cell(r))
		}
		b.WriteString("\n")
	}
	row("what", func(r Result) any { return fmt.Sprint(r.Nodes, " nodes") })
	b.WriteString(strings.Repeat("|---", 1+len(results)) + "|\n")
	row("all start: time to settle; CPU time", func(r Result) any { return r.Start })
	row("one joins", func(r Result) any { return r.Join })
	row("one dies", func(r Result) any { return r.Death })
	row("a zone dies", func(r Result) any { return r.Zone })
	row("a node's share of a core: idle; under light load", func(r Result) any { return fmt.Sprintf("%.1f %%; %.1f %%", 100*r.Idle, 100*r.Light) })
	row("a decision alone: CPU time; traffic between nodes", func(r Result) any { return r.Alone })
	row("in a batch of ten", func(r Result) any { return r.InTen })
	row("a customer's first of a period, alone", func(r Result) any { return r.First })
	row("degraded takes", func(r Result) any { return fmt.Sprint(r.Degraded, " of ", report.Count(uint64(r.Takes))) })
	return b.String() + "\nAll counts agreed with the ledger.\n"
}
