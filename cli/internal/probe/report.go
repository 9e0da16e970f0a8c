package probe

import (
	"fmt"
	"slices"
	"strings"
)

// A Level is the weight of a finding.
type Level string

// The levels, as JSON has them.
const (
	OK     Level = "ok"
	Note   Level = "note" // A Note may be intended, so it does not change the verdict.
	Unsure Level = "unsure"
	Fault  Level = "fault"
)

// A Report is the result of a run.
type Report struct {
	Verdict     Level     `json:"verdict"`  // Verdict is the worst level of the findings, but never Note.
	Served      int       `json:"served"`   // Served counts the requests before the first refusal.
	Requests    int       `json:"requests"` // Requests counts all requests that were sent.
	Findings    []Finding `json:"findings"`
	NotExamined []string  `json:"not_examined"`
}

// A Finding says what the probe has seen, and what to do about it.
type Finding struct {
	Level   Level    `json:"level"`
	Subject string   `json:"subject"` // Subject is "request", "limit", "disguises", "another user", or the name of a disguise.
	Text    string   `json:"text"`
	Causes  []string `json:"causes,omitempty"` // Causes lists the possible causes, each with its remedy.
}

func (r *Report) add(level Level, subject, text string, causes ...string) {
	r.Findings = append(r.Findings, Finding{level, subject, text, causes})
	isBad := level == Fault || level == Unsure
	if isBad && r.Verdict != Fault {
		r.Verdict = level
	}
}

func (r *Report) skip(what string) {
	if !slices.Contains(r.NotExamined, what) {
		r.NotExamined = append(r.NotExamined, what)
	}
}

// String returns the report for a terminal.
func (r *Report) String() string {
	var b strings.Builder
	labels := map[Level]string{OK: "ok", Note: "note", Unsure: "UNSURE", Fault: "FAULT"}
	for _, f := range r.Findings {
		const bullet = "\n       - "
		if len(f.Causes) > 0 {
			f.Text += ":" + bullet + strings.Join(f.Causes, bullet)
		}
		fmt.Fprintf(&b, "%-6s %s\n", labels[f.Level], f.Text)
	}
	for _, what := range r.NotExamined {
		fmt.Fprintf(&b, "Not examined: %s\n", what)
	}
	return b.String()
}
