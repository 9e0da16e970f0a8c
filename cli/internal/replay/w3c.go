package replay

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

var directive = regexp.MustCompile(`^#(Version|Fields|Software|Start-Date|End-Date|Date|Remark):`)

// readW3C reads the W3C's extended log format, in which a line that begins with #Fields names the columns.
func readW3C(p *parser, r *rawEntry, line string) error {
	if line[0] == '#' && directive.MatchString(line) {
		if columns, ok := strings.CutPrefix(line, "#Fields:"); ok {
			p.columns = strings.Fields(columns)
		}
		return errNoRequest
	}
	if len(p.columns) == 0 {
		return errFormat
	}
	values := splitColumns(line)
	if len(values) != len(p.columns) {
		return errFormat
	}
	p.json.clear()
	for i, name := range p.columns {
		if f := p.json.named[name]; f != nil {
			f.value = present(values[i])
			f.seen = f.seen || f.value != ""
		}
	}
	err := p.readFields(r)
	if missing, ok := err.(*missingFields); ok {
		missing.columns, missing.values = p.columns, values
	}
	return err
}

var (
	columnsStart = regexp.MustCompile(`^\d{4}-\d\d-\d\d(\t\d\d:\d\d:\d\d\t| \d\d:\d\d:\d\d (\S+ )*[\da-f]*[.:][\da-f.:]+ ` + methods + ` /)`)
	errNoFields  = errors.New("columns as in the logs of CloudFront or IIS, but no line with #Fields names them; put that line of the original file first")
)

// whyNoColumns returns the error for a line that no format reads.
func (p *parser) whyNoColumns(line string) error {
	switch {
	case !columnsStart.MatchString(line):
		return errFormat
	case len(p.columns) == 0:
		return errNoFields
	}
	return fmt.Errorf("%d columns, but #Fields names %d", len(splitColumns(line)), len(p.columns))
}

var columnPattern = regexp.MustCompile(`"(?:[^"]|"")*"|\S+`)

// splitColumns splits a line at tabs or, if it has none, at spaces outside quotes.
func splitColumns(line string) (values []string) {
	switch {
	case strings.Contains(line, "\t"):
		values = strings.Split(line, "\t")
	case strings.Contains(line, `"`):
		values = columnPattern.FindAllString(line, -1)
	default:
		return strings.Fields(line)
	}
	for i, v := range values {
		if len(v) >= 2 && v[0] == '"' && v[len(v)-1] == '"' {
			values[i] = v[1 : len(v)-1]
		}
	}
	return values
}
