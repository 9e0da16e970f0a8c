package replay

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"weir/internal/english"
)

// String returns the report for a terminal.
func (r *Report) String() string {
	w := new(strings.Builder)
	fmt.Fprintf(w, "%s from %s, %s to %s UTC\n", english.Plural(r.Requests, "request"), english.Plural(r.Callers, "caller"), r.From.Format(time.DateTime), r.To.Format(time.DateTime))
	if r.Filtered > 0 {
		fmt.Fprintf(w, "Left out by path or host: %s\n", english.Plural(r.Filtered, "request"))
	}
	if r.Repeated > 0 {
		fmt.Fprintf(w, "Left out as error messages, subrequests or calls to weir: %s\n", english.Plural(r.Repeated, "line"))
	}
	if r.Outgoing > 0 {
		fmt.Fprintf(w, "Left out as outgoing calls of a sidecar: %s\n", english.Plural(r.Outgoing, "request"))
	}
	r.writeImpact(w, "Refused", &r.Refusals)
	if r.NewlyRefused != nil {
		r.writeImpact(w, "Newly refused", r.NewlyRefused)
		r.writeImpact(w, "No longer refused", r.NewlyAllowed)
	}
	if len(r.NotExamined) > 0 {
		fmt.Fprintf(w, "\nNot examined: %s\n", listNames(r.NotExamined))
	}
	if len(r.Buckets) > 0 {
		r.writeBuckets(w)
	}
	fmt.Fprintln(w)
	r.Timeline.write(w, "requests", func(c column) int64 { return c.Requests })
	r.Timeline.write(w, "refused", func(c column) int64 { return c.Refused })
	if len(r.Unrouted) > 0 {
		fmt.Fprintln(w, "\nBusiest paths without a route of their own:")
		writeRows(w, r.Unrouted)
	}
	r.writeUnmatched(w)
	if len(r.Warnings) > 0 {
		fmt.Fprintf(w, "\nWarnings:\n  %s\n", strings.Join(r.Warnings, "\n  "))
	}
	if r.Skipped > 0 {
		fmt.Fprintf(w, "\nSkipped %s:\n", english.Plural(r.Skipped, "unreadable line"))
		for _, p := range r.Problems {
			fmt.Fprintf(w, "  %s:%d: %s\n", p.File, p.Line, p.Cause)
		}
	}
	return w.String()
}

func (r *Report) writeImpact(w io.Writer, title string, i *impact) {
	share := english.Percent(i.Requests, max(r.Decided(), 1))
	if r.Undecided > 0 {
		share += " of " + english.Number(r.Decided()) + " decided"
	}
	fmt.Fprintf(w, "\n%s: %s (%s) from %s\n", title, english.Plural(i.Requests, "request"), share, english.Plural(i.Callers, "caller"))
	writeRows(w, i.Top)
}

func (r *Report) writeUnmatched(w io.Writer) {
	const most = 100
	if len(r.Unmatched) == 0 {
		return
	}
	fmt.Fprintf(w, "\nRoutes that no request matched:\n  %s\n", strings.Join(r.Unmatched[:min(len(r.Unmatched), most)], "\n  "))
	if more := len(r.Unmatched) - most; more > 0 {
		fmt.Fprintf(w, "  and %s more, which --json lists\n", english.Number(int64(more)))
	}
}

func writeRows(w io.Writer, rows []row) {
	for _, row := range rows {
		fmt.Fprintf(w, "  %*s  %s\n", len(english.Number(rows[0].Requests)), english.Number(row.Requests), row.Name)
	}
}

func (r *Report) writeBuckets(w *strings.Builder) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nBUCKET\tLIMIT\tREQUESTS\tREFUSED\tCALLERS\tMOST REFUSED")
	for _, b := range r.Buckets {
		refused, most := english.Number(b.Refusals.Requests), "-"
		if b.Shadow {
			refused += " (shadow)"
		}
		if b.Refusals.Callers > 0 {
			most = b.Refusals.Top[0].Name
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", b.Name, b.rate(b.Limit), english.Number(b.Requests), refused, english.Number(b.Refusals.Callers), most)
	}
	fmt.Fprintln(table, "\nLowest round limit that leaves a share of the keys unrefused:\nBUCKET\tKEYS\t99%\t99.9%\tALL")
	for _, b := range r.Buckets {
		b.Suggested.write(table, b.Name, b.Keys, b.Per)
		for _, p := range b.Plans {
			name := "  plan " + p.Plan
			if p.Plan == "" {
				name = "  no plan"
			}
			p.Suggested.write(table, name, p.Keys, p.Per)
		}
	}
	table.Flush()
}

func (s suggestion) write(table io.Writer, name string, keys int64, per string) {
	cells := []string{name, english.Number(keys), "-", "-", "-"}
	for i, limit := range []int64{s.P99, s.P999, s.All} {
		if limit > 0 {
			cells[2+i] = english.Number(limit) + "/" + per
		}
	}
	fmt.Fprintln(table, strings.Join(cells, "\t"))
}

func (b *bucketReport) rate(limit int64) string {
	if b.Per == "" {
		return english.Plural(limit, "slot")
	}
	return english.Number(limit) + "/" + b.Per
}

// write draws one value of the columns, unless it is always 0.
func (t *timeline) write(w io.Writer, label string, value func(column) int64) {
	var peak, peakAt int64
	for i, c := range t.Columns {
		if value(c) > peak {
			peak, peakAt = value(c), t.Start+int64(i)*t.Step
		}
	}
	if peak == 0 {
		return
	}
	var bars []rune
	for _, c := range t.Columns {
		bars = append(bars, []rune("·▁▂▃▄▅▆▇█")[(8*value(c)+peak-1)/peak])
	}
	fmt.Fprintf(w, "%-8s  %s  peak %s/%s at %s\n", label, string(bars), english.Number(peak), english.Duration(time.Duration(t.Step)*time.Second), time.Unix(peakAt, 0).UTC().Format(time.Stamp))
}

// printable quotes text that could command a terminal or mislead its reader.
func printable(text string) string {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(c rune) bool { return !strconv.IsPrint(c) }) {
		return strconv.Quote(text)
	}
	return text
}
