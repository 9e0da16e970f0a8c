// Package report writes measurements as JSON, as tables in Markdown, and as a chart.
package report

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"

	"weir/bench/internal/load"
	"weir/internal/english"
)

// Report is a complete comparison.
type Report struct {
	Date    time.Time `json:"date"`
	Machine string    `json:"machine"`
	Command string    `json:"command"`
	Took    string    `json:"took"`
	Rows    []Row     `json:"rows"`
	Runs    []Run     `json:"runs"`
	Faults  []string  `json:"faults,omitempty"` // that belong to no single run

	Peers    map[string][]string `json:"peers,omitempty"` // names with versions, by part
	Noise    map[string]Noise    `json:"noise,omitempty"` // by part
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

	Findings string `json:"-"` // Markdown that comes before all else; may be empty
}

// Row is one figure.
type Row struct {
	Part     string  `json:"part"` // of the comparison
	What     string  `json:"what"`
	Value    float64 `json:"value"`
	Unit     string  `json:"unit"`
	Interval string  `json:"spread,omitempty"` // of 95 % confidence
	Note     string  `json:"note,omitempty"`
}

// Run is one of the runs behind a figure.
type Run struct {
	Of     string       `json:"of"` // subject and configuration
	Result *load.Result `json:"result"`
}

// AddRun records a run, without its single latencies.
func (r *Report) AddRun(of string, result *load.Result) {
	kept := *result
	kept.Latencies = nil
	r.Runs = append(r.Runs, Run{Of: of, Result: &kept})
}

// Times is the unit of a ratio.
const Times = "×"

// Figure formats a number with two significant digits.
func Figure(v float64) string {
	rounded, _ := strconv.ParseFloat(fmt.Sprintf("%.2g", v), 64)
	switch {
	case v == 0:
		return "0"
	case v < 0:
		return "-" + Figure(-v)
	case rounded >= 10:
		return Count(uint64(rounded))
	}
	return fmt.Sprintf("%#.2g", v)
}

// Count formats a whole number with commas between the thousands.
func Count(n uint64) string { return english.Number(int64(n)) }

// Aside returns the interval in parentheses after a space, or "" if there is none.
func (r Row) Aside() string {
	if r.Interval == "" {
		return ""
	}
	return " (" + r.Interval + ")"
}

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
