package ask

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/english"
)

// columnNames says how to read the header of a file that another program has exported.
type columnNames struct {
	Column             repeated `help:"Read a column of the file as one of weir's, as in 'Customer ID=params.org'. Repeatable." placeholder:"NAME=COLUMN" env:"-"`
	IgnoreColumn       repeated `help:"Skip this column of the file. Repeatable." placeholder:"NAME" env:"-"`
	IgnoreOtherColumns bool     `help:"Skip every column that --column does not name." env:"-"`
}

// repeated has the values of a repeated flag, each after a NUL. Unlike a slice, it leaves the command comparable.
type repeated struct{ text string }

// UnmarshalText adds a value.
func (r *repeated) UnmarshalText(value []byte) error {
	r.text += "\x00" + string(value)
	return nil
}

func (r repeated) values() []string { return strings.Split(r.text, "\x00")[1:] }

// ignored is the column of cells that an import skips.
var ignored column

// cutColumn splits a value of --column at its last equals sign, because the name in the file may contain one.
func cutColumn(flag string) (name string, c column, ok bool) {
	at := strings.LastIndexByte(flag, '=')
	if at < 1 {
		return "", ignored, false
	}
	c, ok = parseColumn(strings.TrimSpace(flag[at+1:]))
	return strings.TrimSpace(flag[:at]), c, ok
}

const columnHint = "account, params.NAME, name, flags, limits.BUCKET, extra.BUCKET, billing_day, zone, until, for or reason"

func (n *columnNames) validate() error {
	for _, flag := range n.Column.values() {
		if _, _, ok := cutColumn(flag); !ok {
			return fmt.Errorf("--column %.80q: write the name in the file, =, and one of %s", flag, columnHint)
		}
	}
	return nil
}

// columnOf returns the column that a name of the header stands for, and whether it knows the name.
func (n *columnNames) columnOf(name string) (column, bool) {
	for _, flag := range n.Column.values() {
		if given, c, _ := cutColumn(flag); strings.EqualFold(given, name) {
			return c, true
		}
	}
	if name == "" || n.IgnoreOtherColumns || hasName(n.IgnoreColumn.values(), name) {
		return ignored, true
	}
	return parseColumn(name)
}

func hasName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(strings.TrimSpace(other), name) })
}

// isHeader reports whether a line has two or more names, one of which stands for the customer's column.
func (n *columnNames) isHeader(names []string) bool {
	named, hasSubject := 0, false
	for _, name := range names {
		if name != "" {
			named++
		}
		if c, ok := n.columnOf(name); ok && c.isSubject() {
			hasSubject = true
		}
	}
	return named >= 2 && hasSubject
}

// columnsOf returns the column for each name in a header. A --column whose name is not in the header is an error, because the
// cells that the operator means would go unread.
func (n *columnNames) columnsOf(header []string) (columns []column, _ error) {
	for _, flag := range n.Column.values() {
		if name, _, _ := cutColumn(flag); !hasName(header, name) {
			return nil, fmt.Errorf("--column names %.64q, but the header has no such column", name)
		}
	}
	seen := make(map[column]bool)
	for _, name := range header {
		c, ok := n.columnOf(name)
		switch {
		case !ok:
			hint := "use " + columnHint + "; or see --column and --ignore-column"
			if meant := english.Closest(c.field, plainFields); meant != "" && c.key == "" {
				hint = "did you mean " + meant + "?"
			}
			return nil, fmt.Errorf("unknown column %.64q; %s", name, hint)
		case c != ignored && seen[c]:
			return nil, fmt.Errorf("the column %.64q is there twice", name)
		}
		seen[c] = true
		columns = append(columns, c)
	}
	return columns, nil
}
