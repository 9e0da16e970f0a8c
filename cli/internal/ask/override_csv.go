package ask

import (
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/csv"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/records/history"
	"weir/internal/records/override"
	"weir/internal/sheet"
)

// column is a column of a CSV file of overrides. Its name is that of a field of the API.
type column struct {
	field string
	key   string // key follows the dot in the columns of params, limits and extra.
}

func (c column) String() string { return strings.TrimSuffix(c.field+"."+c.key, ".") }

// plainFields are the fields that have one column each. An import ignores the last three, which a node sets itself.
var plainFields = []string{"account", "name", "flags", "billing_day", "zone", "blocked", "until", "for", "reason", "by", "at", "inert"}

// noFlags is the cell for an empty list of flags. An empty cell leaves flags to the request.
const noFlags = "(none)"

// parseColumn reads a name such as limits.monthly or "Billing Day".
func parseColumn(name string) (c column, ok bool) {
	field, key, _ := strings.Cut(name, ".")
	field = strings.NewReplacer(" ", "_", "-", "_").Replace(strings.ToLower(field))
	c = column{cmp.Or(map[string]string{"param": "params", "limit": "limits", "flag": "flags"}[field], field), key}
	if key != "" {
		return c, c.field == "params" || c.field == "limits" || c.field == "extra"
	}
	return c, slices.Contains(plainFields, c.field)
}

func (c column) isSubject() bool { return c.field == "account" || c.field == "params" }

// export writes overrides as CSV, with a column for each param and bucket that they have. The header is known only after the last
// page, so the rows wait in memory, compressed. An export that fails therefore writes nothing that could pass for a whole file.
type export struct {
	forSpreadsheet bool
	columns        []column     // columns are in the order in which they were found. Earlier rows in spool lack the later columns.
	spool          bytes.Buffer // spool has the rows as CSV, compressed by deflate.
	deflate        *flate.Writer
}

func newExport(forSpreadsheet bool) *export {
	e := &export{forSpreadsheet: forSpreadsheet}
	e.deflate, _ = flate.NewWriter(&e.spool, flate.BestSpeed) // the level is valid
	for _, field := range []string{"name", "flags", "billing_day", "zone", "until", "reason", "by", "at"} {
		e.use(true, column{field: field})
	}
	return e
}

func (e *export) use(needed bool, c column) {
	if needed && !slices.Contains(e.columns, c) {
		e.columns = append(e.columns, c)
	}
}

func (e *export) useColumnsOf(j *override.JSON) {
	for key := range j.Params {
		e.use(true, column{"params", key})
	}
	for key := range j.Limits {
		e.use(true, column{"limits", key})
	}
	for key := range j.Extra {
		e.use(true, column{"extra", key})
	}
	e.use(j.Account != "", column{field: "account"})
	e.use(j.Blocked, column{field: "blocked"})
	e.use(len(j.Inert) > 0, column{field: "inert"})
}

func (e *export) add(page []override.JSON) {
	guard, _ := cellWriter(io.Discard, e.forSpreadsheet)
	rows := csv.NewWriter(e.deflate)
	var row []string
	for i := range page {
		e.useColumnsOf(&page[i])
		if e.forSpreadsheet { // Scripts get the author's bare name.
			page[i].By = history.Author(page[i].By, page[i].Verified)
		}
		row = row[:0]
		for _, c := range e.columns {
			row = append(row, c.cell(&page[i], guard))
		}
		_ = rows.Write(row) // A write to memory cannot fail.
	}
	rows.Flush()
}

// header returns the columns in the order of the file.
func (e *export) header() []column {
	e.use(!slices.ContainsFunc(e.columns, column.isSubject), column{field: "account"})
	order := slices.Insert(slices.Insert(slices.Clone(plainFields), 3, "limits", "extra"), 1, "params")
	return slices.SortedFunc(slices.Values(e.columns), func(a, b column) int {
		return cmp.Or(slices.Index(order, a.field)-slices.Index(order, b.field), strings.Compare(a.key, b.key))
	})
}

// writeTo writes the header and all rows. It ends the export.
func (e *export) writeTo(w io.Writer) error {
	if _, err := cellWriter(w, e.forSpreadsheet); err != nil {
		return err
	}
	header := e.header()
	row := make([]string, len(header))
	positions := make([]int, len(header)) // positions has the index in the header of each of e.columns.
	for i, c := range header {
		row[i] = c.String()
		positions[slices.Index(e.columns, c)] = i
	}
	_ = e.deflate.Close() // A write to memory cannot fail.
	rows, out := csv.NewReader(flate.NewReader(&e.spool)), csv.NewWriter(w)
	rows.FieldsPerRecord, rows.ReuseRecord = -1, true
	for out.Write(row) == nil {
		cells, err := rows.Read()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		clear(row)
		for i, cell := range cells {
			row[positions[i]] = cell
		}
	}
	out.Flush()
	return out.Error()
}

// cell returns the column's cell for an override.
func (c column) cell(j *override.JSON, guard func(string) string) string {
	text := func(s string) string { return guard(escape(s)) }
	amount := func(amounts map[string]int64) string {
		if n, ok := amounts[c.key]; ok {
			return strconv.FormatInt(n, 10)
		}
		return ""
	}
	switch c.field {
	case "account":
		return text(j.Account)
	case "params":
		return text(j.Params[c.key])
	case "name":
		return text(j.Name)
	case "flags":
		if j.Flags != nil && len(j.Flags) == 0 {
			return noFlags
		}
		return text(strings.Join(j.Flags, " "))
	case "limits":
		return amount(j.Limits)
	case "extra":
		return amount(j.Extra)
	case "billing_day":
		if j.BillingDay != nil {
			return strconv.FormatInt(*j.BillingDay, 10)
		}
	case "zone":
		return text(j.Zone)
	case "blocked":
		if j.Blocked {
			return "yes"
		}
	case "until":
		return text(j.Until)
	case "reason":
		return text(j.Reason)
	case "by":
		return text(j.By)
	case "at":
		return text(j.At)
	case "inert":
		return text(strings.Join(j.Inert, "; "))
	}
	return ""
}

// escape replaces control characters with escapes such as \u000a, as printable does, so that a row is one line. It also protects
// text that looks like such an escape, so that unescape restores the original.
func escape(text string) string {
	if !strings.Contains(text, `\u`) {
		return printable(text)
	}
	return printable(escapePattern.ReplaceAllStringFunc(text, func(found string) string {
		if unescape(found) == found {
			return found
		}
		return `\u005c` + found[1:] // The text only looks like an escape.
	}))
}

var escapePattern = regexp.MustCompile(`\\u[0-9a-f]{4}`)

func unescape(text string) string {
	if !strings.Contains(text, `\u`) {
		return text
	}
	return escapePattern.ReplaceAllStringFunc(text, func(found string) string {
		n, _ := strconv.ParseInt(found[2:], 16, 32) // the pattern has only digits
		if c := rune(n); c == '\\' || isUnsafeRune(c) {
			return string(c)
		}
		return found
	})
}

// cellWriter begins a CSV file, and returns the function that guards its text cells against a spreadsheet.
func cellWriter(w io.Writer, forSpreadsheet bool) (func(string) string, error) {
	if !forSpreadsheet {
		return sheet.Text, nil
	}
	_, err := io.WriteString(w, sheet.ByteOrderMark)
	return sheet.SafeText, err
}
