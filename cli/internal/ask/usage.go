package ask

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/httpfront/adminapi"
)

const (
	usagePageRows = 2000        // usagePageRows keeps a page with long keys below maxAnswer.
	usageTimeout  = time.Minute // usageTimeout is how long a node may read the counts of all customers.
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
	return `Lists the fullest counts first.

Examples:

	# List the customers that have used 80% of a quota
	weir usage monthly --above 80%

	# Export the previous period
	weir usage monthly --previous --csv > usage.csv

	# Show all quotas of one customer
	weir usage --param org=acme

Notes:

Exit status: 0, or 1 if the list is incomplete, or 2 after an error, which can follow a part of the list.

Tables show times in this machine's zone, and CSV in UTC. Read the columns of CSV by name, because application appears only if a row needs it. A period without rows gives only the header.

With --json, each page of the answer is one line. The command waits a minute by default. A shorter --timeout applies only to the list of one customer.`
}

// usagePage is the answer of GET /v1/usage, also as text.
type usagePage struct {
	adminapi.UsagePage

	line string // line is the whole answer as JSON.
}

// Run prints the list, and reports whether it is complete. If it is not, stderr gets the causes.
func (u *Usage) Run(stdout, stderr io.Writer) (complete bool, err error) {
	query, err := u.query()
	if err != nil {
		return false, err
	}
	if u.Customer == (Customer{}) {
		u.Timeout = max(u.Timeout, usageTimeout)
	}
	causes, err := u.printPages(query, u.printer(stdout))
	if err != nil {
		return false, err
	}
	for _, cause := range causes {
		fmt.Fprintln(stderr, "weir: the list is incomplete:", printable(cause))
	}
	return len(causes) == 0, nil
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
		// A bare 0.8 is refused, because it may mean 80%.
		if err != nil || !(percent >= 0) || !hasSign && 0 < percent && percent <= 1 {
			return nil, fmt.Errorf("--above: write a percentage such as 80%%, not %.40q", u.Above)
		}
		query.Set("above", strconv.FormatFloat(percent, 'f', -1, 64))
	}
	return query, nil
}

// printPages prints each page as it arrives, and returns why the list is incomplete.
func (u *Usage) printPages(query url.Values, printer usagePrinter) (causes []string, err error) {
	for more := true; more; {
		var page usagePage
		if page.line, err = u.askOverrides("/v1/usage?"+query.Encode(), nil, &page); err != nil {
			return nil, err
		}
		if err := printer.print(&page); err != nil {
			return nil, err
		}
		for _, cause := range page.Incomplete {
			if !slices.Contains(causes, cause) {
				causes = append(causes, cause)
			}
		}
		query.Set("after", page.Next)
		more = page.Next != ""
	}
	return causes, nil
}
