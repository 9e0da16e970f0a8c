package flood

import (
	"fmt"
	"strings"
	"time"

	"weir/bench/internal/report"
)

// columns are the headings of the table. Each is padded to the width of its column.
var columns = []string{
	"row               ", "server ", "decisions/s", "503s   ", "errors", "failed", "degraded", "p50  ", "p99  ", "slowest",
	"extra ", "twice ", "lost ", "beyond 5", "taken over", "MB  ", "p50 after", "p99 after",
}

// Heading returns the first lines of a table in Markdown.
func Heading() string { return line(columns...) + strings.Repeat("|---", len(columns)) + "|\n" }

// Line returns the result as a line of the table.
func (r *Result) Line() string {
	ofFlood := func(cell string) string {
		if !r.Row.flooded() {
			return ""
		}
		return cell
	}
	return line(r.Row.Name, r.Server,
		ofFlood(report.Figure(r.Flood.perSecond())), ofFlood(count(r.Flood.Unavailable)), ofFlood(count(r.Flood.Errors)),
		count(r.During.Failed+r.After.Failed), count(r.During.Degraded+r.After.Degraded),
		milliseconds(r.During.P50), milliseconds(r.During.P99), milliseconds(r.During.Slowest),
		count(r.Extra), count(r.Twice), count(r.Lost), count(r.Beyond), count(r.TakeOvers), count(int(r.Peak/1e6)),
		ofFlood(milliseconds(r.After.P50)), ofFlood(milliseconds(r.After.P99)))
}

func line(cells ...string) string {
	var b strings.Builder
	for i, cell := range cells {
		fmt.Fprintf(&b, "| %-*s ", len(columns[i]), cell)
	}
	return b.String() + "|\n"
}

func count(n int) string { return report.Count(uint64(n)) }

func milliseconds(d time.Duration) string { return report.Figure(d.Seconds() * 1000) }
