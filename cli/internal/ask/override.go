package ask

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"weir/httpfront/adminapi"
	"weir/internal/english"
	"weir/internal/records/history"
	"weir/internal/records/override"
	"weir/internal/sheet"
	"weir/limiter/customers/preview"
)

// Override holds the commands that manage overrides.
type Override struct {
	Set    OverrideSet    `cmd:"" help:"Give a customer a plan, a limit, extra units, a billing day or a zone."`
	List   OverrideList   `cmd:"" help:"List the overrides."`
	Remove OverrideRemove `cmd:"" help:"Remove an override."`
	Import OverrideImport `cmd:"" help:"Set the overrides of a CSV file."`
}

const overridesPath = "/v1/overrides"

// never is the value of --until for an override without an end.
const never = "never"

// askOverrides is like ask, and also accepts a token with the role overrides.
func (p *AdminPort) askOverrides(target string, request any, found answer) (line string, err error) {
	return p.Access.ask(listener{p.Admin, "admin", []string{"overrides", "admin"}}, target, request, found)
}

// OverrideSet adds or replaces one override.
type OverrideSet struct {
	Customer
	Name       string   `help:"Tells the overrides of a customer apart. The same name replaces." env:"-" placeholder:"NAME" group:"Override:"`
	Flag       []string `help:"Plan that replaces the flags of requests; repeatable." env:"-" placeholder:"FLAG" group:"Override:"`
	NoFlags    bool     `help:"Give no plan, and ignore the flags of requests." env:"-" group:"Override:"`
	Limit      []string `help:"Limit of a bucket, where 0 is a ban; repeatable." env:"-" sep:"none" placeholder:"BUCKET=N" group:"Override:"`
	Extra      []string `help:"Units to add to the limit of a bucket; repeatable." env:"-" sep:"none" placeholder:"BUCKET=N" group:"Override:"`
	BillingDay *int64   `help:"Day on which the customer's months start." env:"-" placeholder:"DAY" group:"Override:"`
	Zone       string   `help:"Time zone of the customer's periods, such as Europe/Berlin." env:"-" placeholder:"ZONE" group:"Override:"`
	For        string   `help:"How long it applies, such as 3d." env:"-" placeholder:"DURATION" group:"Override:"`
	Until      string   `help:"When it ends, such as 2027-01-04, '2027-01-04 09:00', monday, period-end or never; in UTC, or in --zone." env:"-" placeholder:"TIME" group:"Override:"`
	Reason     string   `help:"Reason, such as a ticket; the list and the log show it." env:"-" placeholder:"TEXT" group:"Override:"`
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*OverrideSet) Help() string {
	return `The override applies on all nodes, in the buckets whose key contains the account or the param. It replaces the customer's override with the same name, so give an addition a name of its own. Without --for or --until it never ends, but an extra in a period needs one of them.

Examples:

	# Put a customer on the plan PRO, with months that start on the 15th
	weir override set --param org=acme --name plan --flag PRO --billing-day 15

	# Add 10,000 units to the running period
	weir override set --param org=acme --name launch --extra monthly=10,000 \
	    --until period-end --reason "ticket 4711"

Notes:

An extra is granted in each period until the override ends, so give a top-up --until period-end, and a lasting one --until never.

The command prints the limits before and after, and whether the customer is refused now.

Amounts may be written 10000, 10,000 or 10_000, and durations 12h, 3d or 2w. --until also takes tomorrow, and a time with an offset, such as 2027-01-04T09:00:00+01:00. period-end means the periods of the buckets that the override changes, or else all periods of the customer. A later edit of the policy's calendar does not move that end.

Setting an override again with only a new reason, or another order of its plans, does not make it later than others. The node refuses an unknown bucket, plan or zone, a bucket whose key lacks the customer, a limit that the bucket cannot hold, and a past end.`
}

// Run sets the override, and prints its effect and all overrides of the customer.
func (o *OverrideSet) Run(stdout io.Writer) error {
	subject, err := o.subject(false)
	if err != nil {
		return err
	}
	request, err := o.request(subject, time.Now())
	if err != nil {
		return err
	}
	var before overridePage
	if _, err := o.askOverrides(overridesPath+"?"+queryOf(subject).Encode(), nil, &before); err != nil {
		return err
	}
	if err := o.requireEndOfExtras(request, before.Overrides); err != nil {
		return err
	}
	var found adminapi.OverridesSet
	line, err := o.changeOverrides(o.sign(overridesPath, nil), request, &found)
	if err != nil {
		return o.withOutcomeHint(o.suggestName(err), o.listCommand())
	}
	outcome := "is set"
	for _, j := range before.Overrides {
		if j.Name == o.Name && found.Changed > 0 {
			outcome = "is set. It replaces: " + summarize(&j)
		} else if j.Name == o.Name {
			outcome = "is unchanged"
		}
	}
	effect := describeCustomerEffect(found.Effect, subject, found.Overrides) + describeLockout(found.Effect)
	if request.UntilPeriodEnd {
		effect += warnOfUnseenEnds(found.Effect)
	}
	text := fmt.Sprintf("The %s %s\n%s%s\n%s", describeOverride(subject, o.Name), outcome, warningsOf(found.Written),
		effect, describeOverrides(found.Overrides))
	return o.print(stdout, text, line)
}

// requireEndOfExtras refuses an extra in a period unless the operator has said when it ends, because it is granted again in each
// period. It finds the buckets with periods by a dry run, since the role overrides may not read the policy.
func (o *OverrideSet) requireEndOfExtras(request *override.JSON, stored []override.JSON) error {
	if len(request.Extra) == 0 || o.For != "" || o.Until != "" {
		return nil
	}
	trial := *request
	trial.Extra = maps.Clone(request.Extra)
	for _, j := range stored {
		for bucket, amount := range request.Extra {
			if j.Name == o.Name && j.Extra[bucket] == amount {
				trial.Extra[bucket]++ // A dry run names only the buckets whose limit changes.
			}
		}
	}
	var found adminapi.OverridesSet
	if _, err := o.changeOverrides(o.sign(overridesPath, url.Values{"dry_run": {"true"}}), &trial, &found); err != nil {
		return err
	}
	for _, c := range found.Effect.Changes {
		if _, hasExtra := request.Extra[c.Bucket]; hasExtra && !c.Ends.IsZero() {
			return fmt.Errorf("--extra: %s would get the extra again in each period; "+
				"add --until period-end for a single top-up, or --for, or --until with a time or never", printable(c.Bucket))
		}
	}
	return nil
}

// warnOfUnseenEnds returns a line for each bucket in which period-end is a guess, because its counts are unknown.
func warnOfUnseenEnds(e *preview.Effect) (text string) {
	if e == nil {
		return ""
	}
	for _, c := range e.Changes {
		if c.Unknown && !c.Ends.IsZero() {
			text += fmt.Sprintf("warning: weir cannot see the running periods in %s, so %s means %s; "+
				"one that began under another billing day or zone ends at another time\n",
				printable(c.Bucket), override.PeriodEnd, minute(c.Ends))
		}
	}
	return text
}

// describeLockout returns a line if the change of one subject, such as a model, locks out several customers.
func describeLockout(e *preview.Effect) string {
	if e == nil || e.LockedOut < 2 {
		return ""
	}
	return "This locks out " + english.Plural(int64(e.LockedOut), "customer") + "\n"
}

func (o *OverrideSet) request(subject override.Subject, now time.Time) (j *override.JSON, err error) {
	j = &override.JSON{Name: o.Name, BillingDay: o.BillingDay, Zone: o.Zone, For: o.For, Reason: o.Reason}
	j.SetSubject(subject)
	switch {
	case o.NoFlags && len(o.Flag) > 0:
		return nil, errors.New("--no-flags contradicts --flag; give only one of them")
	case o.NoFlags || len(o.Flag) > 0:
		j.Flags = append([]string{}, o.Flag...)
	}
	if j.Limits, err = parseAmounts(o.Limit); err != nil {
		return nil, fmt.Errorf("--limit: %w", err)
	}
	if j.Extra, err = parseAmounts(o.Extra); err != nil {
		return nil, fmt.Errorf("--extra: %w", err)
	}
	switch {
	case o.For != "" && strings.EqualFold(o.Until, never):
		return nil, errors.New("--until never contradicts --for; give only one of them")
	case strings.EqualFold(o.Until, override.PeriodEnd):
		j.UntilPeriodEnd = true
	case o.Until != "" && !strings.EqualFold(o.Until, never):
		zone := zoneOf(o.Zone)
		until, ok := nextDay(o.Until, now.In(zone))
		if !ok {
			if until, err = sheet.ParseTime(o.Until, zone, 0); err != nil {
				return nil, fmt.Errorf("--until: %w", err)
			}
		}
		j.Until = until.Format(time.RFC3339Nano)
	}
	return j, nil
}

// parseAmounts reads flags such as monthly=10,000.
func parseAmounts(pairs []string) (amounts map[string]int64, err error) {
	for _, pair := range pairs {
		at := strings.LastIndexByte(pair, '=')
		if at < 1 {
			return nil, fmt.Errorf("write a bucket and a number, as in monthly=10000, not %q", pair)
		}
		bucket := pair[:at]
		if _, repeated := amounts[bucket]; repeated {
			return nil, fmt.Errorf("the bucket %q is given twice", bucket)
		} else if amounts == nil {
			amounts = make(map[string]int64)
		}
		if amounts[bucket], err = sheet.ParseAmount(pair[at+1:], false); err != nil {
			return nil, err
		}
	}
	return amounts, nil
}

// zoneOf returns the zone for an end without an offset. It returns UTC for an unknown name, which the node then rejects.
func zoneOf(name string) *time.Location {
	if zone, err := time.LoadLocation(name); err == nil {
		return zone
	}
	return time.UTC
}

// nextDay returns the start of tomorrow, or of the next weekday with that name.
func nextDay(word string, now time.Time) (start time.Time, ok bool) {
	for days := 1; days <= 7; days++ {
		start = sheet.InZone(time.Date(now.Year(), now.Month(), now.Day()+days, 0, 0, 0, 0, time.UTC), now.Location())
		if name := start.Weekday().String(); strings.EqualFold(word, "tomorrow") || strings.EqualFold(word, name) || strings.EqualFold(word, name[:3]) {
			return start, true
		}
	}
	return time.Time{}, false
}

// OverrideList lists overrides.
type OverrideList struct {
	Customer
	CSV         bool `name:"csv" help:"Print CSV, which weir override import reads." env:"-"`
	Spreadsheet bool `help:"Print CSV that survives a spreadsheet: with a byte order mark, and an apostrophe before every name that it might change." env:"-"`
	AdminPort
}

// Help implements kong.HelpProvider.
func (*OverrideList) Help() string {
	return `Lists the overrides that have not ended, of all customers or of one. Where those of a customer disagree, the lower one wins, and the list marks what is overruled.

Examples:

	# List the overrides of one customer
	weir override list --param org=acme

	# Export all overrides
	weir override list --csv > overrides.csv

Notes:

Each page of up to 10,000 overrides is a table of its own, or with --json one line.

CSV has an apostrophe before formulas and numbers, as in '007 and '=1+1, and control characters as \u000a. An import undoes that, and also the additions of --spreadsheet. weir usage escapes names in the same way.`
}

// Run prints the overrides.
func (o *OverrideList) Run(stdout io.Writer) error {
	subject, err := o.subject(true)
	if err != nil {
		return err
	}
	o.CSV = o.CSV || o.Spreadsheet
	if o.CSV && o.JSON {
		return errors.New("--csv contradicts --json; give only one of them")
	}
	stderr := cmp.Or(o.warnings, io.Discard)
	warn := func(page *overridePage) { printCauses(stderr, "list", page.Warnings, nil) }
	if o.CSV {
		e := newExport(o.Spreadsheet)
		err := o.eachPage(subject, func(page *overridePage, _ string) error {
			warn(page)
			e.add(page.Overrides)
			return nil
		})
		if err != nil {
			return err
		}
		return e.writeTo(stdout)
	}
	gap := ""
	return o.eachPage(subject, func(page *overridePage, line string) error {
		warn(page)
		text := ""
		switch {
		case o.JSON:
		case len(page.Overrides) > 0:
			text, gap = gap+describeOverrides(page.Overrides), "\n"
		case subject.Value != "":
			text = "There is no " + describeOverride(subject, "") + "\n"
		case gap == "":
			text = "There are no overrides\n"
		}
		return o.print(stdout, text, line)
	})
}

// eachPage passes each page of the list to use, with its line of JSON.
func (o *OverrideList) eachPage(subject override.Subject, use func(page *overridePage, line string) error) error {
	query := queryOf(subject)
	query.Set("limit", strconv.Itoa(override.MaxList))
	for {
		var page overridePage
		line, err := o.askOverrides(overridesPath+"?"+query.Encode(), nil, &page)
		if err != nil {
			return err
		}
		if err := use(&page, line); err != nil || page.Next == "" {
			return err
		}
		query.Set("after", page.Next)
	}
}

type overridePage = adminapi.OverridePage[override.JSON]

// describeOverrides returns a table, and below it a line for each part that has no effect.
func describeOverrides(list []override.JSON) string {
	var text, notes strings.Builder
	t := &table{numbers: make([]bool, 7)}
	t.add("CUSTOMER", "NAME", "CHANGES", "UNTIL", "BY", "SET", "REASON")
	for i := range list {
		j := &list[i]
		subject, _ := j.Subject()
		changes := summarize(j)
		if len(j.Inert) > 0 {
			changes += " (inert, see below)"
		} else if len(j.Overruled) > 0 {
			changes += " (overruled, see below)"
		}
		t.add(printable(subject.String()), orDash(j.Name), changes, localTime(j.Until), orDash(history.Author(j.By, j.Verified)), localTime(j.At), printable(j.Reason))
		for _, cause := range j.Inert {
			fmt.Fprintf(&notes, "Inert in the %s: %s\n", describeOverride(subject, j.Name), printable(cause))
		}
		for _, cause := range j.Overruled {
			fmt.Fprintf(&notes, "Overruled in the %s: %s\n", describeOverride(subject, j.Name), printable(cause))
		}
	}
	if t.write(&text); notes.Len() > 0 {
		text.WriteString("\n" + notes.String())
	}
	return text.String()
}

func summarize(j *override.JSON) string {
	o := override.Override{Flags: j.Flags, Limits: j.Limits, Extra: j.Extra, Zone: j.Zone, Blocked: j.Blocked}
	if j.BillingDay != nil {
		o.BillingDay = int(*j.BillingDay)
	}
	return printable(override.Summarize(&o, j.EachPeriod))
}

// localTime returns a time of an answer on this machine's clock.
func localTime(text string) string {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return orDash(text)
	}
	return minute(t)
}

// OverrideRemove removes one override.
type OverrideRemove struct {
	Customer
	Name   string `help:"Its name, if it has one." env:"-" placeholder:"NAME" group:"Override:"`
	Reason string `help:"Reason, for the history." env:"-" placeholder:"TEXT" group:"Override:"`
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*OverrideRemove) Help() string {
	return `Removes one override on all nodes, and prints the limits before and after, and the overrides that the customer still has. Counts stay as they are.

Example:

	# Remove the override with the name launch
	weir override remove --param org=acme --name launch

Notes:

Exit status: 0 if the override is removed, 1 if there was none.`
}

// Run removes the override, and reports whether there was one.
func (o *OverrideRemove) Run(stdout io.Writer) (wasSet bool, err error) {
	subject, err := o.subject(false)
	if err != nil {
		return false, err
	}
	query := withReason(queryOf(subject), o.Reason)
	query.Set("name", o.Name)
	var found adminapi.OverrideRemoved
	line, err := o.changeOverrides("DELETE "+o.sign(overridesPath, query), nil, &found)
	if err != nil {
		return false, o.withOutcomeHint(err, o.listCommand())
	}
	text := "The " + describeOverride(subject, o.Name) + " is removed\n" + warningsOf(found.Written) + describeCustomerEffect(found.Effect, subject, found.Overrides) + describeLockout(found.Effect)
	if !found.Was {
		text = "There was no " + describeOverride(subject, o.Name) + "\n"
		if o.Name == "" && len(found.Overrides) > 0 {
			text = "There was no " + describeOverride(subject, "") + " without a name; choose one with --name\n"
		}
	}
	if len(found.Overrides) > 0 {
		text += "\n" + describeOverrides(found.Overrides)
	}
	return found.Was, o.print(stdout, text, line)
}
