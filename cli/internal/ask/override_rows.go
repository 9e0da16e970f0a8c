package ask

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/english"
	"weir/internal/records"
	"weir/internal/records/override"
)

// maxBadRows is how many bad rows an import names before it gives up.
const maxBadRows = 20

// importRow is an override of the file.
type importRow struct {
	subject override.Subject
	name    string
	line    int
	until   time.Time // until is zero if the row has no end time.
	body    jsontext.Value
}

// importFile is what an import has found in a file.
type importFile struct {
	rows     []importRow
	bad      []badRow
	ended    []importRow // ended has the rows that are left out, because their end has passed.
	warnings []string    // warnings point out cells that may be read differently than intended.
}

type badRow struct {
	line int
	text string // text begins with the line number.
}

// readOverrideFile reads the rows of a file. Its error is about the whole file.
func readOverrideFile(path string, names *columnNames) (*importFile, error) {
	data, err := readImport(path)
	if err != nil {
		return nil, err
	}
	r, err := newOverrideReader(data, names)
	if err != nil {
		return nil, err
	}
	f, lines := new(importFile), make(map[string]int) // lines has the line of each override, by its key.
	for !f.hasEnoughBad() {
		j, line, err := r.next()
		if err == io.EOF {
			break
		}
		if len(f.rows) == records.MaxRecords {
			return nil, fmt.Errorf("line %d: a cluster holds at most %d overrides", line, records.MaxRecords)
		}
		if err == nil {
			err = f.add(&j, line, lines)
		}
		if err != nil {
			f.bad = append(f.bad, badRow{line, err.Error()})
		}
	}
	if line, err := r.finalError(); err != nil && !f.hasEnoughBad() {
		f.bad = append(f.bad, badRow{line, err.Error()})
	}
	f.warnings = r.warnings()
	return f, nil
}

func (f *importFile) add(j *override.JSON, line int, lines map[string]int) error {
	subject, _ := j.Subject()
	key := override.Key(subject, j.Name)
	body, err := json.Marshal(j)
	switch {
	case err != nil || len(body) > 4*records.MaxValue:
		return fmt.Errorf("line %d: the row is too long", line)
	case lines[key] != 0:
		return fmt.Errorf("line %d: the %s is also in line %d; delete one row, or give it another name", line, describeOverride(subject, j.Name), lines[key])
	}
	until, _ := time.Parse(time.RFC3339, j.Until) // the reader has written it, or it is empty
	f.rows = append(f.rows, importRow{subject, j.Name, line, until, body})
	lines[key] = line
	return nil
}

func (f *importFile) hasEnoughBad() bool { return len(f.bad) >= maxBadRows }

// err returns an error that names the bad rows, one in each line, or nil if there are none.
func (f *importFile) err(path string) error {
	if len(f.bad) == 0 {
		return nil
	}
	slices.SortStableFunc(f.bad, func(a, b badRow) int { return cmp.Compare(a.line, b.line) })
	var lines []string
	for _, row := range f.bad {
		lines = append(lines, path+": "+printable(row.text))
	}
	if f.hasEnoughBad() {
		lines = append(lines, fmt.Sprintf("these are %d bad rows, and there may be more", len(f.bad)))
	}
	return rowErrors(strings.Join(lines, "\n"))
}

// rowErrors holds several errors, one on each line.
type rowErrors string

func (e rowErrors) Error() string { return string(e) }

// Lines returns the errors, for a command that prints one in each line.
func (e rowErrors) Lines() []string { return strings.Split(string(e), "\n") }

// pastEnd matches the detail with which a node refuses an end that has passed. The node's clock decides, so the pattern captures
// its time.
var pastEnd = regexp.MustCompile(`^(\S+) is in the past; it is (\S+) now$`)

// withoutRefused returns the list without the row that a node's error is about. If that row has ended, it moves all ended rows to
// f.ended. Otherwise it adds the row to f.bad. ok is false if the error is not about a row.
func (f *importFile) withoutRefused(list []importRow, err error) (rest []importRow, ok bool) {
	p, ok := errors.AsType[*problem](err)
	if !ok {
		return list, false
	}
	index, field, _ := strings.Cut(strings.TrimPrefix(p.Field, "["), "]") // as in [3].flags
	i, notIndex := strconv.Atoi(index)
	if notIndex != nil || i < 0 || i >= len(list) {
		return list, false
	}
	refused := list[i]
	if m := pastEnd.FindStringSubmatch(p.Detail); m != nil && field == ".until" {
		now, _ := time.Parse(time.RFC3339, m[2]) // If this fails, only the refused row is left out.
		for _, r := range list {
			hasEnded := !r.until.IsZero() && !r.until.After(now)
			if hasEnded || r.line == refused.line {
				f.ended = append(f.ended, r)
			} else {
				rest = append(rest, r)
			}
		}
		return rest, true
	}
	if field != "" {
		field = strings.TrimPrefix(field, ".") + ": "
	}
	f.bad = append(f.bad, badRow{refused.line, fmt.Sprintf("line %d: %s%s", refused.line, field, p.Detail)})
	return slices.Delete(slices.Clone(list), i, i+1), true
}

// notes returns the lines that follow the totals of an import.
func (f *importFile) notes() (text string) {
	if len(f.ended) > 0 {
		text = "Skipped " + english.Plural(int64(len(f.ended)), "row") + " whose end has passed\n"
	}
	for _, warning := range f.warnings {
		text += printable(warning) + "\n"
	}
	return text
}
