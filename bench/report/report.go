// Package report writes measurements as JSON, as tables in Markdown, and as a chart.
package report

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"weir/bench/load"
	"weir/internal/text/english"
)

// Report is a complete comparison.
type Report struct {
	Date    time.Time `json:"date"`
	Machine string    `json:"machine"`
	Command string    `json:"command"`
	Took    string    `json:"took"`
	Partial bool      `json:"partial,omitempty"` // only chosen parts have run
	Rows    []Row     `json:"rows"`
	Bars    []Bar     `json:"bars"`
	Runs    []Run     `json:"runs"`
	Faults  []string  `json:"faults,omitempty"` // that belong to no single run

	Peers    map[string][]string `json:"peers,omitempty"` // names with versions, by part
	Sections []Section           `json:"sections,omitempty"`
}

// AddPeer records the name and version of a server with which a part compares weir.
func (r *Report) AddPeer(part, version string) {
	if r.Peers == nil {
		r.Peers = make(map[string][]string)
	}
	r.Peers[part] = append(r.Peers[part], version)
}

// Section is the result of a part that has a table and a chart of its own, instead of rows and runs.
type Section struct {
	Part    string `json:"part"`
	Text    string `json:"-"` // Markdown
	Chart   string `json:"-"` // SVG; may be empty
	Results any    `json:"results"`
}

// Row is one figure.
type Row struct {
	Part   string  `json:"part"` // of the comparison
	What   string  `json:"what"`
	Value  float64 `json:"value"`
	Unit   string  `json:"unit"`
	Spread string  `json:"spread,omitempty"`
	Note   string  `json:"note,omitempty"`
}

// Run is one of the runs behind a figure.
type Run struct {
	Of     string       `json:"of"` // subject and configuration
	Result *load.Result `json:"result"`
}

// Times is the unit of a ratio.
const Times = "×"

// Ratio returns a row for pairs of measurements: the median of a/b.
func Ratio(what string, a, b []float64) Row {
	ratios := make([]float64, len(a))
	for i := range a {
		if b[i] != 0 { // 0 if the server never answered, which is a fault of the run
			ratios[i] = a[i] / b[i]
		}
	}
	return Row{
		What: what, Value: Median(ratios), Unit: Times,
		Spread: fmt.Sprintf("%.2f–%.2f", slices.Min(ratios), slices.Max(ratios)),
		Note:   fmt.Sprintf("%s against %s", Figure(Median(a)), Figure(Median(b))),
	}
}

// Absolute returns a row for repeated measurements of one subject.
func Absolute(what, unit string, values []float64) Row {
	return Row{What: what, Value: Median(values), Unit: unit, Spread: Figure(slices.Min(values)) + "–" + Figure(slices.Max(values))}
}

// Median returns the median, for an even number the upper one.
func Median(of []float64) float64 {
	of = slices.Sorted(slices.Values(of))
	return of[len(of)/2]
}

// Figure formats a number with three significant digits, or without decimals.
func Figure(v float64) string {
	switch {
	case v >= 10_000:
		return Count(uint64(v))
	case math.Abs(v) >= 100:
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}

// Count formats a whole number with commas between the thousands.
func Count(n uint64) string { return english.Number(int64(n)) }

func (r Row) withUnit(number string) string {
	if r.Unit == Times {
		return number + Times
	}
	return number + " " + r.Unit
}

// Unverified describes all faults.
func (r *Report) Unverified() (wrong []string) {
	for _, run := range r.Runs {
		if !run.Result.Verified {
			wrong = append(wrong, fmt.Sprintf("%s: %v %v, %d unsent", run.Of, run.Result.Errors, run.Result.Faults, run.Result.Unsent))
		}
	}
	return append(wrong, r.Faults...)
}

// WriteJSON writes everything.
func (r *Report) WriteJSON(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", " ")
	return enc.Encode(r)
}
