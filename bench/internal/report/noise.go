package report

import (
	"fmt"
	"slices"
	"strings"
)

// The rule for a machine that is too noisy. It looks at no figure of weir.
const (
	maxSteal   = 0.05
	minControl = 0.95
	maxControl = 1.05
)

// Noise is what a part knows of the machine while it ran.
type Noise struct {
	Steal    float64   `json:"steal"`              // share of the cores' time that the host gave to others
	Controls []float64 `json:"controls,omitempty"` // ratios of Redis to its twin
}

// Excess says how the noise breaks the rule, or returns "".
func (n Noise) Excess() string {
	var reasons []string
	if n.Steal > maxSteal {
		reasons = append(reasons, fmt.Sprintf("steal time was %.1f %%, above %g %%", 100*n.Steal, 100*maxSteal))
	}
	for _, ratio := range n.Controls {
		if ratio < minControl || ratio > maxControl {
			reasons = append(reasons, fmt.Sprintf("Redis ÷ its twin was %.3f, outside %g to %g", ratio, minControl, maxControl))
		}
	}
	return strings.Join(reasons, "; ")
}

// SetNoise records the noise of a part.
func (r *Report) SetNoise(part string, n Noise) {
	if r.Noise == nil {
		r.Noise = make(map[string]Noise)
	}
	r.Noise[part] = n
}

// NoisyParts returns the measured parts that break the rule.
func (r *Report) NoisyParts() []string {
	return slices.DeleteFunc(r.parts(), func(part string) bool { return r.Noise[part].Excess() == "" })
}

// WithoutNoisyParts returns a copy of the report that has no table for these parts.
func (r *Report) WithoutNoisyParts() *Report {
	noisy := r.NoisyParts()
	quiet := *r
	quiet.Rows = slices.DeleteFunc(slices.Clone(r.Rows), func(row Row) bool { return slices.Contains(noisy, row.Part) })
	quiet.Sections = slices.DeleteFunc(slices.Clone(r.Sections), func(s Section) bool { return slices.Contains(noisy, s.Part) })
	return &quiet
}

// noise returns the paragraphs on the noise of a part, or "" if that is unknown.
func (r *Report) noise(part string) string {
	n, isKnown := r.Noise[part]
	if !isKnown {
		return ""
	}
	return n.Paragraph(part)
}

// Paragraph describes the noise of a part in Markdown.
func (n Noise) Paragraph(part string) string {
	return fmt.Sprintf("\nSteal time during `%s`: %.1f %%.\n", part, 100*n.Steal) + n.label(part)
}

// label returns a paragraph that says how the noise of a part breaks the rule, or "".
func (n Noise) label(part string) string {
	excess := n.Excess()
	if excess == "" {
		return ""
	}
	return "\n" + noisyLabel(part) + " " + excess + ".\n"
}

func noisyLabel(part string) string { return "**The machine was too noisy for `" + part + "`:**" }

// IsNoisy reports whether a page labels the figures of a part as too noisy.
func IsNoisy(page, part string) bool { return strings.Contains(page, noisyLabel(part)) }
