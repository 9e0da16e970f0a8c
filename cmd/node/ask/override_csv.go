package ask

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"weir/internal/override"
	"weir/internal/sheet"
	"weir/internal/spelling"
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

// isHeader reports whether a line has two or more names, one of which is that of a subject.
func isHeader(names []string) bool {
	named, hasSubject := 0, false
	for _, name := range names {
		if c, ok := parseColumn(name); name != "" {
			named, hasSubject = named+1, hasSubject || ok && c.isSubject()
		}
	}
	return named >= 2 && hasSubject
}

// writeOverrides writes overrides as CSV, with a column for each param and bucket that they have.
func writeOverrides(w io.Writer, list []override.JSON) error {
	columns := columnsOf(list)
	out, row := csv.NewWriter(w), make([]string, len(columns))
	for i, c := range columns {
		row[i] = c.String()
	}
	_ = out.Write(row) // Error reports it
	for n := range list {
		for i, c := range columns {
			row[i] = c.cell(&list[n])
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
func (c column) cell(j *override.JSON) string {
	amount := func(amounts map[string]int64) string {
		if n, ok := amounts[c.key]; ok {
			return strconv.FormatInt(n, 10)
		}
		return ""
	}
	switch c.field {
	case "account":
		return sheet.Text(j.Account)
	case "params":
		return sheet.Text(j.Params[c.key])
	case "name":
		return sheet.Text(j.Name)
	case "flags":
		if j.Flags != nil && len(j.Flags) == 0 {
			return noFlags
		}
		return sheet.Text(strings.Join(j.Flags, " "))
	case "limits":
		return amount(j.Limits)
	case "extra":
		return amount(j.Extra)
	case "billing_day":
		if j.BillingDay != nil {
			return strconv.FormatInt(*j.BillingDay, 10)
		}
	case "zone":
		return sheet.Text(j.Zone)
	case "blocked":
		if j.Blocked {
			return "yes"
		}
	case "until":
		return sheet.Text(j.Until)
	case "reason":
		return sheet.Text(j.Reason)
	case "by":
		return sheet.Text(printable(j.By))
	case "at":
		return sheet.Text(j.At)
	case "inert":
		return sheet.Text(printable(strings.Join(j.Inert, "; ")))
	}
	return ""
}

// overrideReader reads the overrides of a CSV file.
type overrideReader struct {
	*sheet.Reader
	columns []column
	zones   map[string]*time.Location

	longIDs, roundedIDs int // see [sheet.Cell.Rounded]
	firstRounded        int // its line
}

func newOverrideReader(data []byte) (*overrideReader, error) {
	rows, err := sheet.NewReader(data, isHeader)
	if errors.Is(err, sheet.ErrNoHeader) {
		return nil, errors.New("line 1: no header has a column account or params.NAME; begin the file with a line such as params.org,flags,limits.monthly")
	} else if err != nil {
		return nil, err
	}
	r := &overrideReader{Reader: rows, zones: make(map[string]*time.Location)}
	seen := make(map[column]bool)
	for _, name := range rows.Header {
		c, ok := parseColumn(name)
		switch {
		case name == "":
		case !ok:
			hint := "use account, params.NAME, name, flags, limits.BUCKET, extra.BUCKET, billing_day, zone, until, for or reason"
			if meant := spelling.Closest(c.field, plainFields); meant != "" && c.key == "" {
				hint = "did you mean " + meant + "?"
			}
			return nil, fmt.Errorf("line %d: unknown column %.64q; %s", rows.HeaderLine, name, hint)
		case seen[c]:
			return nil, fmt.Errorf("line %d: the column %.64q is there twice", rows.HeaderLine, name)
		}
		r.columns, seen[c] = append(r.columns, c), true
	}
	return r, nil
}

// next returns the next override and its line, or io.EOF. It leaves most checks to the node.
func (r *overrideReader) next() (j override.JSON, line int, err error) {
	row, line, err := r.Next()
	if err == io.EOF && r.longIDs > 0 && r.roundedIDs == r.longIDs {
		err = fmt.Errorf("line %d: every long ID has zeros after its 15th digit, as if a spreadsheet had rounded it; "+
			"format the column as text and enter the IDs again, or put ' before them if they are right", r.firstRounded)
	}
	if err != nil {
		return j, 0, err
	}
	for i, c := range r.columns {
		if row[i].IsEmpty() {
			continue
		}
		if err := r.read(&j, c, row[i]); err != nil {
			return j, 0, fmt.Errorf("line %d: %s: %w", line, c, err)
		}
		if long, rounded := row[i].Rounded(); long && c.isSubject() {
			if r.longIDs++; rounded {
				r.roundedIDs, r.firstRounded = r.roundedIDs+1, cmp.Or(r.firstRounded, line)
			}
		}
	}
	if _, ok := j.Subject(); !ok {
		return j, 0, fmt.Errorf("line %d: name the customer in exactly one column, account or params.NAME", line)
	}
	if strings.EqualFold(j.Until, override.PeriodEnd) {
		j.Until = ""
		j.UntilPeriodEnd = true
	} else if j.Until != "" { // after all columns, because it depends on the zone
		if r.zones[j.Zone] == nil {
			r.zones[j.Zone] = zoneOf(j.Zone)
		}
		until, err := sheet.ParseTime(j.Until, r.zones[j.Zone])
		if err != nil {
			return j, 0, fmt.Errorf("line %d: until: %w", line, err)
		}
		j.Until = until.Format(time.RFC3339Nano)
	}
	return j, line, nil
}

// read reads a cell that is not empty.
func (r *overrideReader) read(j *override.JSON, c column, cell sheet.Cell) (err error) {
	text := cell.Text()
	switch c.field {
	case "account":
		j.Account, err = cell.ID()
	case "params":
		j.Params = made(j.Params)
		j.Params[c.key], err = cell.ID()
	case "name":
		j.Name = text
	case "flags":
		if j.Flags = []string{}; text != noFlags {
			if j.Flags = strings.FieldsFunc(text, func(c rune) bool { return c == ',' || unicode.IsSpace(c) }); len(j.Flags) == 0 {
				return fmt.Errorf("%.40q names no flag; write %s for none", text, noFlags)
			}
		}
	case "limits":
		j.Limits = made(j.Limits)
		j.Limits[c.key], err = sheet.ParseAmount(text, r.DecimalComma())
	case "extra":
		j.Extra = made(j.Extra)
		j.Extra[c.key], err = sheet.ParseAmount(text, r.DecimalComma())
	case "billing_day":
		day, err := sheet.ParseAmount(text, r.DecimalComma())
		if j.BillingDay = &day; err != nil {
			return fmt.Errorf("%.40q is no day of the month; write 1 to 31", text)
		}
	case "zone":
		j.Zone = text
	case "blocked":
		if j.Blocked = strings.EqualFold(text, "yes"); !j.Blocked && !strings.EqualFold(text, "no") {
			return fmt.Errorf("write yes or no, not %.40q", text)
		}
	case "until":
		j.Until = text
	case "for":
		j.For = text
	case "reason":
		j.Reason = text
	}
	return err
}

// made returns the map, or a new one if it is nil.
func made[V any](m map[string]V) map[string]V {
	if m == nil {
		return make(map[string]V)
	}
	return m
}
