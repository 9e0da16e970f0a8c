package ask

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"weir/internal/english"
	"weir/internal/records/override"
	"weir/internal/sheet"
)

// overrideReader reads the overrides of a CSV file.
type overrideReader struct {
	*sheet.Reader
	columns []column
	zones   map[string]*time.Location // zones caches the results of zoneOf.
	order   func() sheet.Order        // order returns the order of day and month that the file's dates show.

	longIDs     int      // longIDs counts the IDs with more than 15 digits, which is all that a spreadsheet keeps.
	rounded     findings // rounded counts the long IDs that look as if a spreadsheet had rounded them.
	retyped     findings // retyped counts the names that a spreadsheet may have read as a date or a number.
	durations   findings // durations counts the cells in the column "for".
	lastTotal   findings // lastTotal has the customer of the latest row, if that may be the label of a row of sums.
	lastSummary findings // lastSummary is like lastTotal, for a cell that only resembles such a label.
}

// findings count cells of one kind, and remember the first.
type findings struct {
	count, line int
	text        string
}

func (f *findings) add(line int, text string) {
	if f.count++; f.count == 1 {
		f.line, f.text = line, text
	}
}

func newOverrideReader(data []byte, names *columnNames) (*overrideReader, error) {
	rows, err := sheet.NewReader(data, names.isHeader)
	if errors.Is(err, sheet.ErrNoHeader) {
		return nil, errors.New("line 1: no header has a column account or params.NAME; begin the file with a line such as params.org,flags,limits.monthly, " +
			"or name the column as in --column 'Customer ID=params.org'")
	} else if err != nil {
		return nil, err
	}
	r := &overrideReader{Reader: rows, zones: make(map[string]*time.Location)}
	if r.columns, err = names.columnsOf(rows.Header); err != nil {
		return nil, fmt.Errorf("line %d: %w", rows.HeaderLine, err)
	}
	r.order = sync.OnceValue(func() sheet.Order { return orderOfDates(data, names, slices.Index(r.columns, column{field: "until"})) })
	return r, nil
}

// orderOfDates reads the file again, and returns the orders of day and month that the dates in one column show.
func orderOfDates(data []byte, names *columnNames, at int) (shown sheet.Order) {
	rows, _ := sheet.NewReader(data, names.isHeader) // it has succeeded before
	for {
		row, _, err := rows.Next()
		if err == io.EOF {
			return shown
		} else if at < len(row) {
			shown |= sheet.OrderOf(row[at].Text())
		}
	}
}

// next returns the next override and its line, or io.EOF. After any other error, the next call goes on with the next row. It
// leaves most of the validation to the node.
func (r *overrideReader) next() (j override.JSON, line int, err error) {
	row, line, err := r.Next()
	if err != nil {
		return j, line, err
	}
	r.forgetLastRow()
	isExported := false
	for i, cell := range row {
		c := r.columns[i]
		if c == ignored || cell.IsEmpty() {
			continue
		}
		isExported = isExported || c.field == "at"
		r.review(c, cell, line)
		if err := r.read(&j, c, cell); err != nil {
			r.forgetLastRow()
			return j, line, fmt.Errorf("line %d: %s: %w", line, c, err)
		}
	}
	if isExported { // An exported row has a time in the column "at", which a row of sums lacks.
		r.forgetLastRow()
	}
	if _, ok := j.Subject(); !ok {
		return j, line, fmt.Errorf("line %d: name the customer in exactly one column, account or params.NAME", line)
	}
	if err := r.readUntil(&j); err != nil {
		return j, line, fmt.Errorf("line %d: until: %w", line, err)
	}
	return j, line, nil
}

// forgetLastRow clears the suspicion that the latest row is a row of sums.
func (r *overrideReader) forgetLastRow() {
	r.lastTotal = findings{}
	r.lastSummary = findings{}
}

// identifies reports whether the column is part of an override's identity.
func (c column) identifies() bool { return c.isSubject() || c.field == "name" }

// review notes what a spreadsheet may have done to a cell.
func (r *overrideReader) review(c column, cell sheet.Cell, line int) {
	if c.identifies() && cell.Retyped() {
		r.retyped.add(line, cell.Text())
	}
	if c.field == "for" {
		r.durations.add(line, cell.Text())
	}
	if !c.isSubject() {
		return
	}
	if cell.MayBeTotal() {
		r.lastTotal.add(line, cell.Text())
	} else if cell.ResemblesTotal() {
		r.lastSummary.add(line, cell.Text())
	}
	long, rounded := cell.Rounded()
	if long {
		r.longIDs++
	}
	if rounded {
		r.rounded.add(line, "")
	}
}

// readUntil parses the override's end. It runs after all columns are read, because the end depends on the zone.
func (r *overrideReader) readUntil(j *override.JSON) error {
	if j.Until == "" {
		return nil
	}
	if strings.EqualFold(j.Until, override.PeriodEnd) {
		j.Until = ""
		j.UntilPeriodEnd = true
		return nil
	}
	if r.zones[j.Zone] == nil {
		r.zones[j.Zone] = zoneOf(j.Zone)
	}
	until, err := sheet.ParseTime(j.Until, r.zones[j.Zone], 0)
	if err != nil {
		until, err = sheet.ParseTime(j.Until, r.zones[j.Zone], r.order())
	}
	j.Until = until.Format(time.RFC3339Nano)
	return err
}

// finalError returns an error that shows only after the last row, and its line.
func (r *overrideReader) finalError() (line int, _ error) {
	switch {
	case r.lastTotal.count > 0:
		return r.lastTotal.line, fmt.Errorf("line %d: %w", r.lastTotal.line, sheet.TotalError(r.lastTotal.text))
	case r.longIDs > 0 && r.rounded.count == r.longIDs:
		return r.rounded.line, fmt.Errorf("line %d: every long ID has zeros after its 15th digit, as if a spreadsheet had rounded it; "+
			"format the column as text and enter the IDs again, or put ' before them if they are right", r.rounded.line)
	}
	return 0, nil
}

// warnings returns a sentence for each sign that the rows so far may be read differently than their author intended.
func (r *overrideReader) warnings() (warnings []string) {
	if r.Guessed {
		warnings = append(warnings, "The file is not UTF-8, and is read as Windows-1252. If that is wrong, names with accents do not match")
	}
	if f := r.retyped; f.count > 0 {
		warnings = append(warnings, fmt.Sprintf("A spreadsheet may have rewritten %s, such as %q in line %d. A changed name adds an override beside the old one. "+
			"Export with --spreadsheet to avoid that", english.Plural(int64(f.count), "name"), f.text, f.line))
	}
	if f := r.lastSummary; f.count > 0 {
		warnings = append(warnings, fmt.Sprintf("The last row, %q in line %d, looks like a row of sums, but counts as a customer. "+
			"If it is none, delete the row and any override that it has set", f.text, f.line))
	}
	if f := r.durations; f.count > 0 {
		warnings = append(warnings, fmt.Sprintf("The column for, first in line %d, counts from each import, so a regular import never lets such an override end. Use until instead", f.line))
	}
	return warnings
}

// read reads a cell that is not empty.
func (r *overrideReader) read(j *override.JSON, c column, cell sheet.Cell) (err error) {
	text := unescape(cell.Text())
	if c.identifies() && cell.IsMojibake() {
		return fmt.Errorf("%q looks like UTF-8 that a spreadsheet has misread; "+
			"export with --spreadsheet, or put ' before it if it is right", text)
	}
	switch c.field {
	case "account":
		j.Account, err = r.readID(cell)
	case "params":
		j.Params = orNewMap(j.Params)
		j.Params[c.key], err = r.readID(cell)
	case "name":
		j.Name = text
	case "flags":
		if j.Flags = []string{}; text != noFlags {
			if j.Flags = strings.FieldsFunc(text, func(c rune) bool { return c == ',' || unicode.IsSpace(c) }); len(j.Flags) == 0 {
				return fmt.Errorf("%.40q names no flag; write %s for none", text, noFlags)
			}
		}
	case "limits":
		j.Limits = orNewMap(j.Limits)
		j.Limits[c.key], err = sheet.ParseAmount(text, r.DecimalComma())
	case "extra":
		j.Extra = orNewMap(j.Extra)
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

func (r *overrideReader) readID(cell sheet.Cell) (string, error) {
	id, err := cell.ID(r.DecimalComma())
	return unescape(id), err
}

// orNewMap returns the map, or a new one if it is nil.
func orNewMap[V any](m map[string]V) map[string]V {
	if m == nil {
		return make(map[string]V)
	}
	return m
}
