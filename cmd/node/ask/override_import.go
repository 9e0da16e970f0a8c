package ask

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"weir/internal/effect"
	"weir/internal/override"
	"weir/internal/records"
)

const (
	maxImportBytes = 256 << 20
	maxListBytes   = 3 << 20 // after which a list ends, so that it fits the body of a request
)

// OverrideImport sets the overrides of a CSV file.
type OverrideImport struct {
	File   string `arg:"" help:"CSV file, or - for standard input."`
	DryRun bool   `help:"Only check the file, and show what would change." env:"-"`
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*OverrideImport) Help() string {
	return `Each row is one override. The header names the columns: account or params.NAME, and any of name, flags, limits.BUCKET, extra.BUCKET, billing_day, zone, until, for and reason. An empty cell sets nothing.

The node checks the whole file first, so after an error in any row nothing has changed. Overrides that are not in the file stay. A dry run shows the rows that differ from the stored overrides, and who would be locked out or freed.

Examples:

	weir override import customers.csv --dry-run
	weir override import customers.csv`
}

// importRow is an override of the file.
type importRow struct {
	subject override.Subject
	line    int
	body    jsontext.Value
}

// Run checks the file, sets its overrides, and prints how many have changed.
func (o *OverrideImport) Run(stdout io.Writer) error {
	rows, guessed, err := o.readRows()
	if err != nil {
		return fmt.Errorf("%s: %s", o.File, printable(err.Error()))
	}
	lists := splitRows(rows)
	sum, err := o.sendLists(lists, url.Values{"dry_run": {"true"}})
	if err != nil {
		return err
	}
	if sum.Added > *sum.Capacity {
		return fmt.Errorf("%s: it adds %d overrides, and the cluster has capacity for %d more; remove some first", o.File, sum.Added, *sum.Capacity)
	}
	verb := "The file is valid. Overrides that would be added"
	if !o.DryRun {
		verb = "Overrides added"
		if sum, err = o.sendLists(lists, nil); err != nil {
			return fmt.Errorf("%w; at least %d of %d overrides are set, and repeating the import is harmless", err, sum.Added+sum.Changed+sum.Unchanged, len(rows))
		}
	}
	text := fmt.Sprintf("%s: %d, changed: %d, unchanged: %d\n%s", verb, sum.Added, sum.Changed, sum.Unchanged, sum.warnings())
	if guessed {
		text += "The file is not UTF-8, and is read as Windows-1252. If that is wrong, names with accents do not match\n"
	}
	if differing := sum.Added + sum.Changed; sum.Effect != nil && differing > 0 {
		text += describeEffect(sum.Effect) + describeRows(sum.Effect.Rows, differing)
	}
	line, _ := json.Marshal(&sum) // it cannot fail
	return o.print(stdout, text, printable(string(line))+"\n")
}

// readRows returns the rows of the file, and whether its encoding is a guess.
func (o *OverrideImport) readRows() (rows []importRow, guessed bool, err error) {
	data, err := readImport(o.File)
	if err != nil {
		return nil, false, err
	}
	r, err := newOverrideReader(data)
	if err != nil {
		return nil, false, err
	}
	lines := make(map[string]int) // by key
	for {
		j, line, err := r.next()
		if err == io.EOF {
			return rows, r.Guessed, nil
		} else if err != nil {
			return nil, false, err
		}
		subject, _ := j.Subject()
		key := override.Key(subject, j.Name)
		body, err := json.Marshal(&j)
		switch {
		case err != nil || len(body) > 4*records.MaxValue:
			return nil, false, fmt.Errorf("line %d: the row is too long", line)
		case lines[key] != 0:
			return nil, false, fmt.Errorf("line %d: the %s is also in line %d; delete one row, or give it another name", line, describeOverride(subject, j.Name), lines[key])
		case len(rows) == records.MaxRecords:
			return nil, false, fmt.Errorf("line %d: a cluster holds at most %d overrides", line, records.MaxRecords)
		}
		rows, lines[key] = append(rows, importRow{subject, line, body}), line
	}
}

func readImport(path string) ([]byte, error) {
	tooLarge := fmt.Errorf("the file is too large; at most %d MiB", maxImportBytes>>20)
	f := os.Stdin
	if path != "-" {
		var err error
		if f, err = os.Open(path); err != nil {
			return nil, errors.Unwrap(err) // the caller adds the path
		}
		defer f.Close()
	}
	if info, err := f.Stat(); err == nil && info.Size() > maxImportBytes {
		return nil, tooLarge
	}
	data, err := io.ReadAll(io.LimitReader(f, maxImportBytes+1))
	if len(data) > maxImportBytes {
		return nil, tooLarge
	}
	return data, cmp.Or(errors.Unwrap(err), err)
}

// splitRows divides the rows into lists that a node accepts, at least one. The rows of a subject keep their
// order and share a list, so that the node can check them together.
func splitRows(rows []importRow) (lists [][]importRow) {
	if len(rows) > override.MaxList || sizeOf(rows) > maxListBytes {
		slices.SortFunc(rows, func(a, b importRow) int {
			return cmp.Or(strings.Compare(a.subject.Param, b.subject.Param), strings.Compare(a.subject.Value, b.subject.Value), a.line-b.line)
		})
	}
	for {
		end := 0
		for size := 0; end < len(rows) && end < override.MaxList && size <= maxListBytes; end++ {
			size += len(rows[end].body)
		}
		if end == len(rows) {
			return append(lists, rows)
		}
		if first := slices.IndexFunc(rows, func(r importRow) bool { return r.subject == rows[end].subject }); first > 0 {
			end = first
		}
		lists, rows = append(lists, rows[:end]), rows[end:]
	}
}

func sizeOf(rows []importRow) (size int) {
	for _, r := range rows {
		size += len(r.body)
	}
	return size
}

// sendLists sends the lists until one fails, and returns the sum of the answers.
func (o *OverrideImport) sendLists(lists [][]importRow, query url.Values) (sum overridesSet, err error) {
	send := o.askOverrides
	if o.DryRun {
		send = o.changeOverrides
		o.Timeout = max(o.Timeout, previewTimeout)
	}
	for _, list := range lists {
		bodies := make([]jsontext.Value, len(list))
		for i := range list {
			bodies[i] = list[i].body
		}
		var found overridesSet
		if _, err := send(o.sign(overridesPath, query), bodies, &found); err != nil {
			return sum, o.withLine(err, list)
		}
		sum.Added, sum.Changed, sum.Unchanged = sum.Added+found.Added, sum.Changed+found.Changed, sum.Unchanged+found.Unchanged
		sum.Capacity, sum.DryRun, sum.Unreached = cmp.Or(sum.Capacity, found.Capacity), found.DryRun, max(sum.Unreached, found.Unreached)
		if sum.Storage != "memory" && (sum.Storage == "" || found.Storage != "durable") { // the least safe
			sum.Storage = found.Storage
		}
		if found.Effect != nil {
			sum.addEffect(found.Effect, list)
		}
	}
	return sum, nil
}

// addEffect adds the effect of one list, whose rows it gives their lines.
func (s *overridesSet) addEffect(e *effect.Effect, list []importRow) {
	for i := range e.Rows {
		if row := &e.Rows[i]; row.Index >= 0 && row.Index < len(list) {
			row.Line = list[row.Index].line
		}
	}
	s.Effect = cmp.Or(s.Effect, new(effect.Effect))
	s.Effect.Add(e)
}

// withLine replaces the index in a node's error, as in [3].flags, by the line of the file.
func (o *OverrideImport) withLine(err error, list []importRow) error {
	p, ok := errors.AsType[*problem](err)
	if !ok {
		return err
	}
	index, field, _ := strings.Cut(strings.TrimPrefix(p.Field, "["), "]")
	i, notIndex := strconv.Atoi(index)
	if notIndex != nil || i < 0 || i >= len(list) {
		return err
	}
	if field != "" {
		field = strings.TrimPrefix(field, ".") + ": "
	}
	return fmt.Errorf("%s: line %d: %s", o.File, list[i].line, printable(field+p.Detail))
}
