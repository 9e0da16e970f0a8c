package ask

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"weir/httpfront/adminapi"
	"weir/internal/records/override"
	"weir/limiter/customers/preview"
)

const (
	maxImportBytes = 256 << 20
	maxListBytes   = 3 << 20 // maxListBytes is the size after which a list ends, so that it fits the body of a request.

	// A list of more than longList rows gets at least longListTimeout. A busy node works slowly on it, so that its decisions go
	// first.
	longList        = 1000
	longListTimeout = 30 * time.Second

	maxLookUps = 1000 // maxLookUps bounds the look-ups of single customers. For more, an import lists all overrides.
	maxUnended = 20   // maxUnended bounds the overrides that the warnings name.
)

// OverrideImport sets the overrides of a CSV file.
type OverrideImport struct {
	File   string `arg:"" help:"CSV file, or - for standard input."`
	DryRun bool   `help:"Only check the file, and show what would change." env:"-"`
	columnNames
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*OverrideImport) Help() string {
	return `Each row is one override. The header names the columns: account or params.NAME, and any of name, flags, limits.BUCKET, extra.BUCKET, billing_day, zone, until, for and reason. An empty cell sets nothing.

Examples:

	# Check a file, and see what it would change
	weir override import customers.csv --dry-run

	# Set its overrides
	weir override import customers.csv

Notes:

The node checks the whole file first, so after an error in any row nothing has changed. Rows whose end has passed are skipped, and do not end a stored override. Overrides that are not in the file stay. A dry run shows the rows that differ from the stored overrides, and who would be locked out or freed.

Separate several plans in flags by spaces, and write (none) for no plan. until may be period-end. The columns by, at and inert of an export are ignored. The file may be UTF-8, UTF-16 with a byte order mark, or Windows-1252. It may have 256 MiB, 16,384 columns and 1 MiB in a row, and is written 10,000 rows at a time. An ID that a spreadsheet has rewritten, such as 1.2E+17 or MÃ¼ller, is refused.

Of several rows for one customer, a row further down counts as the later override. So an unchanged row gets a new time if it would otherwise lose to a changed one above it, unless it would then overrule an override outside the file. An added row is later than all unchanged ones. In a recurring import, use until, because for starts again with each import. weir reads the separators, numbers and dates that spreadsheets write, and refuses an ambiguous value, such as 1/4/2027.

To remove many overrides, import their rows with the column for set to 1s and without until, so that they expire.`
}

// Run checks the file, sets its overrides, and prints how many have changed.
func (o *OverrideImport) Run(stdout io.Writer) error {
	if err := o.columnNames.validate(); err != nil {
		return err
	}
	file, err := readOverrideFile(o.File, &o.columnNames)
	if err != nil {
		return fmt.Errorf("%s: %s", o.File, printable(err.Error()))
	}
	lists := splitRows(file.rows)
	sum, err := o.sendLists(file, lists, url.Values{"dry_run": {"true"}})
	if err := cmp.Or(file.err(o.File), err); err != nil {
		return err
	}
	if sum.Added > *sum.Capacity {
		return fmt.Errorf("%s: it adds %d overrides, and the cluster has capacity for %d more; remove some first", o.File, sum.Added, *sum.Capacity)
	}
	verb := "The file is valid. Overrides that would be added"
	if !o.DryRun {
		verb = "Overrides added"
		sum, err = o.sendLists(file, lists, nil)
		if err := cmp.Or(err, file.err(o.File)); err != nil {
			err = fmt.Errorf("%w; at least %d of %d overrides are set, and repeating the import is harmless", err, sum.Added+sum.Changed+sum.Unchanged, len(file.rows))
			return o.withOutcomeHint(err, "weir override list")
		}
	}
	o.warnOfUnended(file)
	text := fmt.Sprintf("%s: %d, changed: %d, unchanged: %d\n%s", verb, sum.Added, sum.Changed, sum.Unchanged, warningsOf(sum.Written)) + file.notes()
	if differing := sum.Added + sum.Changed; sum.Effect != nil && differing > 0 {
		text += describeEffect(sum.Effect) + describeRows(sum.Effect.Rows, differing)
	}
	line, _ := json.Marshal(importSummary{sum, string(sum.Storage), len(file.ended), file.warnings}) // it cannot fail
	return o.print(stdout, text, printable(string(line))+"\n")
}

// importSummary is what an import prints as JSON.
type importSummary struct {
	adminapi.OverridesSet
	Storage  string   `json:"storage"` // Storage is present even after a dry run.
	Ended    int      `json:"ended,omitzero"`
	Warnings []string `json:"warnings,omitzero"`
}

// warnOfUnended adds a warning for each stored override that still applies, although the file says that it has ended.
func (o *OverrideImport) warnOfUnended(file *importFile) {
	lines := make(map[string]int) // lines has the line of each ended row, by its override's key.
	var subjects []override.Subject
	for _, r := range file.ended {
		lines[override.Key(r.subject, r.name)] = r.line
		subjects = append(subjects, r.subject)
	}
	if len(subjects) > maxLookUps {
		subjects = []override.Subject{{}} // The zero subject lists all overrides.
	}
	unended := 0
	warn := func(page *overridePage, _ string) error {
		for _, j := range page.Overrides {
			subject, _ := j.Subject()
			key := override.Key(subject, j.Name)
			if line := lines[key]; line > 0 {
				unended++
				if unended <= maxUnended {
					file.warnings = append(file.warnings, describeUnended(subject, j.Name, line))
				}
				delete(lines, key) // several rows may have the subject
			}
		}
		return nil
	}
	list := OverrideList{AdminPort: o.AdminPort}
	for _, s := range subjects {
		if err := list.eachPage(s, warn); err != nil {
			file.warnings = append(file.warnings, "Not checked: whether stored overrides of the skipped rows go on: "+err.Error())
			break
		}
	}
	if more := unended - maxUnended; more > 0 {
		file.warnings = append(file.warnings, "The same holds for "+number(more)+" more; weir help override import says how to remove many")
	}
}

func describeUnended(s override.Subject, name string, line int) string {
	remove := commandText("weir override remove")
	for flag, values := range queryOf(s) { // The query has exactly one entry.
		remove = remove.with(flag, values...)
	}
	remove = remove.with("name", name)
	return fmt.Sprintf("Line %d has ended, but the stored %s goes on; to end it: %s", line, describeOverride(s, name), remove)
}

// readImport reads a file of at most maxImportBytes, or standard input for "-".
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

// sendList sends a list to the node. While the node refuses a row, it notes that row in file, and sends the list again without
// it. It returns the remaining rows.
func (o *OverrideImport) sendList(
	file *importFile, list []importRow, query url.Values,
) (_ []importRow, found adminapi.OverridesSet, _ error) {
	send := o.askOverrides
	if o.DryRun && len(file.bad) == 0 {
		send = o.changeOverrides
		o.Timeout = max(o.Timeout, previewTimeout)
	}
	if len(list) > longList {
		o.Timeout = max(o.Timeout, longListTimeout)
	}
	for !file.hasEnoughBad() {
		bodies := make([]jsontext.Value, len(list))
		for i := range list {
			bodies[i] = list[i].body
		}
		_, err := send(o.sign(overridesPath, query), bodies, &found)
		rest, isAboutRow := file.withoutRefused(list, err)
		if !isAboutRow {
			return list, found, err
		}
		list = rest
	}
	return list, found, nil
}

// sendLists sends the lists until one fails, and returns the sum of the answers. It removes the rows that the node refuses.
func (o *OverrideImport) sendLists(file *importFile, lists [][]importRow, query url.Values) (sum adminapi.OverridesSet, _ error) {
	for i := range lists {
		list, found, err := o.sendList(file, lists[i], query)
		if err != nil {
			return sum, err
		}
		lists[i] = list
		sum.Added, sum.Changed, sum.Unchanged = sum.Added+found.Added, sum.Changed+found.Changed, sum.Unchanged+found.Unchanged
		sum.Capacity, sum.DryRun, sum.Unreached = cmp.Or(sum.Capacity, found.Capacity), found.DryRun, max(sum.Unreached, found.Unreached)
		if sum.Storage != "memory" && (sum.Storage == "" || found.Storage != "durable") { // The sum keeps the least safe storage.
			sum.Storage = found.Storage
		}
		if found.Effect != nil {
			addEffect(&sum, found.Effect, list)
		}
	}
	return sum, nil
}

// addEffect adds the effect of one list to the sum. It first gives the effect's rows their lines in the file.
func addEffect(s *adminapi.OverridesSet, e *preview.Effect, list []importRow) {
	for i := range e.Rows {
		if row := &e.Rows[i]; row.Index >= 0 && row.Index < len(list) {
			row.Line = list[row.Index].line
		}
	}
	s.Effect = cmp.Or(s.Effect, new(preview.Effect))
	s.Effect.Add(e)
}
