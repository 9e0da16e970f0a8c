package ask

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/english"
	"weir/limiter"
	"weir/policy"
)

const (
	usagePageRows = 2000        // so that a page with long keys is below maxAnswer
	usageTimeout  = time.Minute // for which a node may read the counts of all customers
)

// Usage lists the counts of reported buckets.
type Usage struct {
	Bucket      string `arg:"" optional:"" help:"Bucket with report: true; all of them if not given."`
	Above       string `help:"Only counts of at least this share of their limit, such as 80%." env:"-" placeholder:"PERCENT"`
	Previous    bool   `help:"The period before the running one." env:"-"`
	Plan        bool   `help:"Add a last column with each customer's plan." env:"-"`
	CSV         bool   `name:"csv" help:"Print CSV." env:"-"`
	Spreadsheet bool   `help:"Print CSV that survives a spreadsheet: with a byte order mark, and an apostrophe before every name that it might change." env:"-"`
	Customer
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Usage) Help() string {
	return `Lists the fullest counts first. With --json, each page of the answer is one line. For a list of all customers it waits at least a minute, whatever --timeout says.

Exit status: 0, or 1 if the list is incomplete, or 2 after an error.

Examples:

	weir usage monthly --above 80%
	weir usage monthly --previous --csv > usage.csv
	weir usage --param org=acme`
}

// usagePage is the answer of GET /v1/usage.
type usagePage struct {
	Usage      []limiter.Usage `json:"usage"`
	Next       string          `json:"next"`
	Incomplete []string        `json:"incomplete"`
}

func (p *usagePage) isComplete() bool { return p.Usage != nil }

// Run prints the list, and reports whether it is complete. If it is not, stderr gets the causes.
func (u *Usage) Run(stdout, stderr io.Writer) (complete bool, err error) {
	query, err := u.query()
	if err != nil {
		return false, err
	}
	if u.Customer == (Customer{}) {
		u.Timeout = max(u.Timeout, usageTimeout)
	}
	all, lines, err := u.readPages(query)
	switch {
	case errors.Is(err, errNotFound):
		return false, fmt.Errorf("%s: this node runs an earlier release, which cannot list usage, or this is not its admin port", u.Admin)
	case err != nil:
		return false, err
	case u.CSV:
		err = writeUsage(stdout, all.Usage, u.Plan, u.Spreadsheet)
	default:
		err = u.print(stdout, u.describe(all.Usage), lines)
	}
	for _, cause := range all.Incomplete {
		fmt.Fprintln(stderr, "weir: the list is incomplete:", printable(cause))
	}
	return len(all.Incomplete) == 0, err
}

func (u *Usage) query() (url.Values, error) {
	subject, err := u.subject(true)
	if err != nil {
		return nil, err
	}
	u.CSV = u.CSV || u.Spreadsheet
	if u.CSV && u.JSON {
		return nil, errors.New("--csv contradicts --json; give only one of them")
	}
	query := queryOf(subject)
	query.Set("limit", strconv.Itoa(usagePageRows))
	if u.Bucket != "" {
		query.Set("bucket", u.Bucket)
	}
	if u.Previous {
		query.Set("previous", "true")
	}
	if u.Above != "" {
		number, hasSign := strings.CutSuffix(u.Above, "%")
		percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if err != nil || !(percent >= 0) || !hasSign && 0 < percent && percent <= 1 { // 0.8 may mean 80%
			return nil, fmt.Errorf("--above: write a percentage such as 80%%, not %.40q", u.Above)
		}
		query.Set("above", strconv.FormatFloat(percent, 'f', -1, 64))
	}
	return query, nil
}

// readPages returns the sum of all pages, or with --json their lines instead of the rows.
func (u *Usage) readPages(query url.Values) (all usagePage, _ string, _ error) {
	var lines strings.Builder
	for more := true; more; {
		var page usagePage
		line, err := u.askOverrides("/v1/usage?"+query.Encode(), nil, &page)
		if err != nil {
			return all, "", err
		}
		if u.JSON {
			lines.WriteString(line)
		} else {
			all.Usage = append(all.Usage, page.Usage...)
		}
		for _, cause := range page.Incomplete {
			if !slices.Contains(all.Incomplete, cause) {
				all.Incomplete = append(all.Incomplete, cause)
			}
		}
		query.Set("after", page.Next)
		more = page.Next != ""
	}
	return all, lines.String(), nil
}

func (u *Usage) describe(rows []limiter.Usage) string {
	if len(rows) == 0 {
		text := "No count is listed for the running period"
		if u.Previous {
			text = "No count is listed for the previous period"
		}
		if u.Above != "" {
			text += " at or above " + strings.TrimSuffix(u.Above, "%") + "%"
		}
		return text + "\n"
	}
	t := &table{numbers: []bool{false, false, true, true, true, false, false}}
	t.add("BUCKET", "CUSTOMER", "USED", "LIMIT", "FULL", "FROM", "UNTIL")
	for _, r := range rows {
		t.add(printable(r.Bucket), orDash(describeParams(r.Key)), english.Number(r.Used), limitOf(r), fullness(r), minute(r.Starts), minute(r.Ends))
	}
	if u.Plan {
		t.numbers, t.rows[0] = append(t.numbers, false), append(t.rows[0], "PLAN")
		for i, r := range rows {
			t.rows[1+i] = append(t.rows[1+i], orDash(printable(r.Plan)))
		}
	}
	var text strings.Builder
	t.write(&text)
	return text.String()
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

// writeUsage writes counts as CSV, with a column for each part that their keys have.
func writeUsage(w io.Writer, rows []limiter.Usage, withPlan, forSpreadsheet bool) error {
	guard, err := cellWriter(w, forSpreadsheet)
	if err != nil {
		return err
	}
	seen := make(map[string]bool)
	for _, r := range rows {
		for part := range r.Key {
			seen[part] = true
		}
	}
	parts := slices.Sorted(maps.Keys(seen))
	out, cells := csv.NewWriter(w), []string{"bucket"}
	for _, part := range parts {
		if policy.PartOf(part) == part && !strings.HasPrefix(part, "params.") { // as in a file of overrides
			part = "params." + part
		}
		cells = append(cells, printable(part))
	}
	cells = append(cells, "used", "limit", "starts", "ends")
	if withPlan {
		cells = append(cells, "plan")
	}
	_ = out.Write(cells) // Error reports it
	for _, r := range rows {
		cells = append(cells[:0], guard(printable(r.Bucket)))
		for _, part := range parts {
			cells = append(cells, guard(printable(r.Key[part])))
		}
		cells = append(cells, strconv.FormatInt(r.Used, 10), strconv.FormatInt(r.Limit, 10), r.Starts.Format(time.RFC3339), r.Ends.Format(time.RFC3339))
		if withPlan {
			cells = append(cells, guard(printable(r.Plan)))
		}
		_ = out.Write(cells)
	}
	out.Flush()
	return out.Error()
}
