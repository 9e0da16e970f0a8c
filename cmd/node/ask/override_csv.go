package ask

import (
	"cmp"
	"encoding/csv"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/override"
	"weir/internal/sheet"
)

// column is a column of a CSV file of overrides. Its name is that of a field of the API.
type column struct {
	field string
	key   string // of params, limits or extra
}

func (c column) String() string { return strings.TrimSuffix(c.field+"."+c.key, ".") }

// The fields that have one column each. An import ignores the last three, which a node sets itself.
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

// writeOverrides writes overrides as CSV, with a column for each param and bucket that they have.
func writeOverrides(w io.Writer, list []override.JSON, forSpreadsheet bool) error {
	guard, err := cellWriter(w, forSpreadsheet)
	if err != nil {
		return err
	}
	columns := columnsOf(list)
	out, row := csv.NewWriter(w), make([]string, len(columns))
	for i, c := range columns {
		row[i] = c.String()
	}
	_ = out.Write(row) // Error reports it
	for n := range list {
		for i, c := range columns {
			row[i] = c.cell(&list[n], guard)
		}
		_ = out.Write(row)
	}
	out.Flush()
	return out.Error()
}

func columnsOf(list []override.JSON) (columns []column) {
	used := make(map[column]bool)
	use := func(needed bool, fields ...string) {
		for i := 0; needed && i < len(fields); i++ {
			used[column{field: fields[i]}] = true
		}
	}
	use(true, "name", "flags", "billing_day", "zone", "until", "reason", "by", "at")
	use(len(list) == 0, "account")
	for i := range list {
		j := &list[i]
		for key := range j.Params {
			used[column{"params", key}] = true
		}
		for key := range j.Limits {
			used[column{"limits", key}] = true
		}
		for key := range j.Extra {
			used[column{"extra", key}] = true
		}
		use(j.Account != "", "account")
		use(j.Blocked, "blocked")
		use(len(j.Inert) > 0, "inert")
	}
	order := slices.Insert(slices.Insert(slices.Clone(plainFields), 3, "limits", "extra"), 1, "params")
	return slices.SortedFunc(maps.Keys(used), func(a, b column) int {
		return cmp.Or(slices.Index(order, a.field)-slices.Index(order, b.field), strings.Compare(a.key, b.key))
	})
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

// escape writes the characters that printable escapes as \u000a, so that a row is one line. unescape undoes that.
func escape(text string) string {
	return printable(escapePattern.ReplaceAllStringFunc(text, func(found string) string {
		if unescape(found) == found {
			return found
		}
		return `\u005c` + found[1:] // it only looks like an escape
	}))
}

var escapePattern = regexp.MustCompile(`\\u[0-9a-f]{4}`)

func unescape(text string) string {
	if !strings.Contains(text, `\u`) {
		return text
	}
	return escapePattern.ReplaceAllStringFunc(text, func(found string) string {
		n, _ := strconv.ParseInt(found[2:], 16, 32) // the pattern has only digits
		if c := rune(n); c == '\\' || isCommand(c) {
			return string(c)
		}
		return found
	})
}

// cellWriter begins a CSV file, and returns the function that makes its cells of text.
func cellWriter(w io.Writer, forSpreadsheet bool) (func(string) string, error) {
	if !forSpreadsheet {
		return sheet.Text, nil
	}
	_, err := io.WriteString(w, sheet.ByteOrderMark)
	return sheet.SafeText, err
}
