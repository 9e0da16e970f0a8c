package ask

import (
	"encoding/csv"
	"errors"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/english"
	"weir/limiter"
	"weir/policy"
)

// usagePrinter prints a list page by page, so that its length costs no memory.
type usagePrinter interface {
	print(*usagePage) error
}

func (u *Usage) printer(stdout io.Writer) usagePrinter {
	switch {
	case u.JSON:
		return usageLines{stdout}
	case u.CSV:
		return &usageCSV{Usage: u, to: stdout}
	}
	return &usageTable{Usage: u, to: stdout}
}

// usageLines prints each page as the node has sent it.
type usageLines struct{ to io.Writer }

func (l usageLines) print(page *usagePage) error {
	_, err := io.WriteString(l.to, page.line)
	return err
}

// usageTable prints columns, which widen if a later page needs it.
type usageTable struct {
	*Usage
	to    io.Writer
	table *table
}

func (t *usageTable) print(page *usagePage) error {
	if t.table == nil && len(page.Usage) == 0 {
		_, err := io.WriteString(t.to, t.describeNone())
		return err
	}
	if t.table == nil {
		t.table = &table{numbers: []bool{false, false, true, true, true, false, false, false}}
		t.add("BUCKET", "CUSTOMER", "USED", "LIMIT", "FULL", "FROM", "UNTIL", "PLAN")
	}
	for _, r := range page.Usage {
		t.add(printable(r.Bucket), orDash(describeParams(r.Key)), english.Number(r.Used), limitOf(r), fullness(r),
			minute(r.Starts), minute(r.Ends), orDash(printable(r.Plan)))
	}
	var text strings.Builder
	t.table.write(&text)
	t.table.rows = nil
	_, err := io.WriteString(t.to, text.String())
	return err
}

// add adds a row, whose last cell is the plan.
func (t *usageTable) add(cells ...string) {
	if !t.Plan {
		cells = cells[:len(cells)-1]
	}
	t.table.add(cells...)
}

func (u *Usage) describeNone() string {
	text := "No count is listed for the running period"
	if u.Previous {
		text = "No count is listed for the previous period"
	}
	if u.Above != "" {
		text += " at or above " + strings.TrimSuffix(u.Above, "%") + "%"
	}
	return text + "\n"
}

func limitOf(r limiter.Usage) string {
	if r.Unlimited {
		return "unlimited"
	}
	return english.Number(r.Limit)
}

// fullness returns the used share of a limit. It rounds down, so that only a spent limit shows 100%.
func fullness(r limiter.Usage) string {
	if r.Unlimited {
		return "-"
	}
	if r.Limit == 0 {
		return "ban"
	}
	return english.Number(r.Used*100/r.Limit) + "%"
}

// minute returns a date and a time on this machine's clock.
func minute(t time.Time) string { return t.Local().Format("2006-01-02 15:04 MST") }

// usageCSV prints CSV, with a column for each part that the keys have.
type usageCSV struct {
	*Usage
	to io.Writer

	parts []string            // parts has the key parts that have a column, in their order.
	out   *csv.Writer         // out is nil until the header is written.
	guard func(string) string // guard protects a text cell from a spreadsheet.
}

func (c *usageCSV) print(page *usagePage) error {
	if c.out == nil {
		if err := c.writeHeader(page); err != nil {
			return err
		}
	}
	for _, r := range page.Usage {
		if err := c.writeRow(r); err != nil {
			return err
		}
	}
	c.out.Flush()
	return c.out.Error()
}

// writeHeader chooses the columns: the parts that the first page names, and those of its rows.
func (c *usageCSV) writeHeader(page *usagePage) (err error) {
	if c.guard, err = cellWriter(c.to, c.Spreadsheet); err != nil {
		return err
	}
	seen := make(map[string]bool)
	for _, part := range page.Parts {
		seen[part] = true
	}
	for _, r := range page.Usage {
		for part := range r.Key {
			seen[part] = true
		}
	}
	c.parts = slices.Sorted(maps.Keys(seen))
	cells := []string{"bucket"}
	for _, part := range c.parts {
		// The column gets the same name as in a file of overrides.
		if policy.PartOf(part) == part && !strings.HasPrefix(part, "params.") {
			part = "params." + part
		}
		cells = append(cells, printable(part))
	}
	cells = append(cells, "used", "limit", "starts", "ends")
	if c.Plan {
		cells = append(cells, "plan")
	}
	c.out = csv.NewWriter(c.to)
	return c.out.Write(cells)
}

func (c *usageCSV) writeRow(r limiter.Usage) error {
	for part := range r.Key {
		if !slices.Contains(c.parts, part) {
			return errors.New("a later page has a key that the columns lack; repeat the command")
		}
	}
	cells := append(make([]string, 0, 12), c.guard(printable(r.Bucket)))
	for _, part := range c.parts {
		cells = append(cells, c.guard(printable(r.Key[part])))
	}
	cells = append(cells, strconv.FormatInt(r.Used, 10), strconv.FormatInt(r.Limit, 10), r.Starts.Format(time.RFC3339), r.Ends.Format(time.RFC3339))
	if c.Plan {
		cells = append(cells, c.guard(printable(r.Plan)))
	}
	return c.out.Write(cells)
}
