package ask

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/english"
	"weir/internal/overview"
	"weir/internal/records/override"
	"weir/limiter/customers/preview"
	"weir/policy"
)

// previewTimeout is longer than the node's own limit, so that a node that runs out of time can still send its partial result.
const previewTimeout = usageTimeout + 10*time.Second

// changeOverrides is like askOverrides, but asks the node to add the effect of the change to its answer.
func (p *AdminPort) changeOverrides(target string, request any, found answer) (line string, err error) {
	return p.askOverrides(target+"&"+url.Values{"effect": {"true"}}.Encode(), request, found)
}

// describeEffect describes what a policy or a list of overrides would do.
func describeEffect(e *preview.Effect) string {
	var b strings.Builder
	b.WriteString(describeInvalid(e.Invalid) + headline(e))
	if e.Customer != nil && e.Customer.Unknown {
		b.WriteString(", as far as weir knows the counts")
	}
	b.WriteString("\n")
	if len(e.Buckets) > 0 {
		t := &table{numbers: []bool{false, true, true, true, true}}
		t.add("BUCKET", "LOWER", "HIGHER", "LOCKED OUT", "FREED")
		for _, totals := range e.Buckets {
			t.add(printable(totals.Name), number(totals.Lower), number(totals.Higher), number(totals.LockedOut), number(totals.Freed))
		}
		b.WriteString("\n")
		t.write(&b)
	}
	turned := slices.DeleteFunc(slices.Clone(e.Changes), func(c preview.Change) bool { return c.Before.Refuses == c.After.Refuses })
	if len(turned) > 0 {
		b.WriteString("\n" + describeChanges(turned, nil))
	}
	notes := describeFinding(e.Inert, "would become inert") + describeFinding(e.Overruled, "would be overruled")
	for _, refill := range e.Refills {
		notes += printable(fmt.Sprintf("%q would begin anew: %s", refill.Bucket, refill.Reason)) + "\n"
	}
	if notes += describeCaveats(e); notes != "" {
		b.WriteString("\n" + notes)
	}
	return b.String()
}

func number(n int) string { return english.Number(int64(n)) }

// describeInvalid returns a paragraph with the edits that may make requests invalid, if there are any.
func describeInvalid(edits []string) string {
	if len(edits) == 0 {
		return ""
	}
	text := "Requests may now be invalid, so that your API answers them with 500:\n"
	for _, edit := range edits {
		text += "  " + printable(edit) + "\n"
	}
	return text + "\n"
}

func headline(e *preview.Effect) string {
	lockedOut := english.Plural(int64(e.LockedOut), "customer")
	switch isPartial := len(e.Unchecked)+len(e.Incomplete) > 0; {
	case e.LockedOut == 0 && isPartial:
		lockedOut = "No customer that weir could check"
	case e.LockedOut == 0:
		lockedOut = "No customer"
	case isPartial:
		lockedOut = "At least " + lockedOut
	}
	if e.Freed == 0 {
		return lockedOut + " would be locked out"
	}
	return fmt.Sprintf("%s would be locked out, and %s would be freed", lockedOut, number(e.Freed))
}

// describeChanges returns a table of limits. given has the key parts that the operator has named, which the table leaves out. If
// it is nil, the table has a column of customers.
func describeChanges(changes []preview.Change, given map[string]string) string {
	t := &table{numbers: []bool{false, false, true, true, true, false}}
	t.add("CUSTOMER", "BUCKET", "USED", "BEFORE", "AFTER", "EFFECT")
	isAssumed := false
	for _, c := range changes {
		bucket, used, outcome := printable(c.Bucket), "-", outcomeOf(&c)
		if given != nil {
			bucket = labelOf(&c, given)
		}
		if c.Unknown {
			used = "?"
		} else if c.Used != nil {
			used = english.Number(*c.Used)
		}
		if c.Plan != "" {
			outcome += ", if your API sends the plan " + printable(c.Plan)
		} else if c.Assumed {
			outcome += " (assumed)"
			isAssumed = true
		}
		t.add(cmp.Or(describeParams(c.Key), "everybody"), bucket, used, c.Before.String(), c.After.String(), outcome)
	}
	if given != nil {
		t.numbers = t.numbers[1:]
		for i := range t.rows {
			t.rows[i] = t.rows[i][1:]
		}
	}
	var b strings.Builder
	t.write(&b)
	if isAssumed {
		isAssumedPeriod := func(c preview.Change) bool { return c.Assumed && !c.Ends.IsZero() }
		b.WriteString(assumedNote(slices.ContainsFunc(changes, isAssumedPeriod)))
	}
	return b.String()
}

// labelOf returns the bucket of a change, with the parts of its key that the operator has not given.
func labelOf(c *preview.Change, given map[string]string) string {
	rest := maps.Clone(c.Key)
	maps.DeleteFunc(rest, func(part, _ string) bool { return given[part] != "" })
	if len(rest) == 0 {
		return printable(c.Bucket)
	}
	return printable(c.Bucket) + " (" + describeParams(rest) + ")"
}

func outcomeOf(c *preview.Change) string {
	switch {
	case c.Before.Refuses && c.After.Refuses:
		return "still refused"
	case c.After.Refuses:
		return "locked out"
	case c.Before.Refuses:
		return "freed"
	case !c.After.Enforced:
		return "not enforced"
	case c.Unknown:
		return "count unknown"
	}
	return "admitted"
}

func describeFinding(f *preview.Finding, verb string) string {
	if f == nil {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s:\n", english.Plural(int64(f.Count), "override"), verb)
	for _, flaw := range f.First {
		fmt.Fprintf(&b, "  %s: %s\n", printable(flaw.Override), printable(flaw.Cause))
	}
	if more := f.Count - len(f.First); more > 0 {
		fmt.Fprintf(&b, "  and %s more\n", number(more))
	}
	return b.String()
}

func describeCaveats(e *preview.Effect) string {
	var b strings.Builder
	add := func(prefix string, texts []string) {
		for _, text := range texts {
			b.WriteString(prefix + printable(text) + "\n")
		}
	}
	add("Not checked: ", slices.DeleteFunc(slices.Clone(e.Unchecked), func(edit string) bool { return slices.Contains(e.Invalid, edit) }))
	add("Counts may be too low: ", e.Incomplete)
	add("warning: ", e.Warnings)
	return b.String()
}

// describeCustomerEffect describes what a change has done to one customer, in a paragraph after an empty line. It returns "" if
// the answer has no such effect.
func describeCustomerEffect(e *preview.Effect, s override.Subject, overrides []override.JSON) string {
	if e == nil || e.Customer == nil {
		return ""
	}
	var b strings.Builder
	customer, given := printable(s.String()), map[string]string{policy.PartOf(s.Param): s.Value}
	b.WriteString("\n")
	changed := slices.DeleteFunc(slices.Clone(e.Changes), func(c preview.Change) bool { return c.Before == c.After })
	changed = append(changed, e.ByPlan...)
	if len(changed) > 0 {
		b.WriteString(describeChanges(changed, given))
	} else {
		b.WriteString("No limit changes\n")
	}
	var refusals []string
	for _, c := range e.Changes {
		if c.After.Refuses {
			refusals = append(refusals, describeRefusing(&c, given, overrides))
		}
	}
	switch {
	case e.Customer.Refused:
		fmt.Fprintf(&b, "%s is refused now %s\n", customer, joinCauses(refusals))
	case e.Customer.Unknown:
		fmt.Fprintf(&b, "No limit refuses %s now, as far as weir knows its counts\n", customer)
	default:
		fmt.Fprintf(&b, "No limit refuses %s now\n", customer)
	}
	for _, c := range e.Changes {
		if c.Calendar != nil {
			b.WriteString(describeCalendar(&c, given))
		}
	}
	if e.Customer.Unseen {
		fmt.Fprintf(&b, "weir has no count of %s. Unless it is new or idle, check the spelling: Acme is not acme\n", customer)
	}
	return b.String() + describeCaveats(e)
}

// describeRefusing returns the end of a sentence that begins with "refused".
func describeRefusing(c *preview.Change, given map[string]string, overrides []override.JSON) string {
	text := "by bucket " + labelOf(c, given)
	switch {
	case c.After.Limit == 0:
		return text + ", whose limit is 0"
	case !c.BlockedUntil.IsZero():
		return text + ", which has blocked it until " + minute(c.BlockedUntil) + " unless you reset it"
	case c.Assumed:
		return text + ", unless its requests bring a higher limit"
	case !c.Ends.IsZero():
		return text + ", " + describeRefusalEnd(c, overrides)
	}
	return text
}

// describeRefusalEnd says when a refusal ends: with the period, or perhaps earlier, with an override that sets its limit or plan.
func describeRefusalEnd(c *preview.Change, overrides []override.JSON) string {
	first := c.Ends
	for _, j := range overrides {
		if _, setsLimit := j.Limits[c.Bucket]; !setsLimit && j.Flags == nil {
			continue
		}
		if end, err := time.Parse(time.RFC3339, j.Until); err == nil && end.Before(first) {
			first = end
		}
	}
	if first.Equal(c.Ends) {
		return "until " + minute(first)
	}
	return "at least until an override ends at " + minute(first)
}

func describeCalendar(c *preview.Change, given map[string]string) string {
	var parts []string
	if day := c.Calendar.BillingDay; day != 0 {
		parts = append(parts, fmt.Sprintf("billing day %d", day))
	}
	if zone := c.Calendar.Zone; zone != "" {
		parts = append(parts, "the zone "+printable(zone))
	}
	change := strings.Join(parts, " in ") + " applies"
	if len(parts) == 0 {
		change = "this removes the override's billing day or zone"
	}
	if c.Calendar.From.IsZero() && c.Unknown {
		return fmt.Sprintf("In %s, %s when a running period ends. weir cannot see the running periods; one that begins now ends at %s\n",
			labelOf(c, given), change, minute(c.Ends))
	}
	if c.Calendar.From.IsZero() {
		return fmt.Sprintf("In %s, %s at once; the period ends at %s\n", labelOf(c, given), change, minute(c.Ends))
	}
	return fmt.Sprintf("In %s, %s from %s, when the running period ends\n", labelOf(c, given), change, minute(c.Calendar.From))
}

// describeRefusals returns the lines of weir status that say how much the cluster refuses.
func describeRefusals(r *overview.Refusals) string {
	if r == nil {
		return ""
	}
	text := "No request was decided in the last minute"
	if r.Decided > 0 {
		refused, decided := int64(r.Refused), int64(r.Decided)
		text = fmt.Sprintf("Refused in the last minute: %s of %s (%s)", english.Number(refused), english.Plural(decided, "request"), english.Percent(refused, decided))
	}
	text += ", not counting the last 5 seconds"
	if r.Shadow > 0 {
		text += "; shadow mode would add " + english.Plural(int64(r.Shadow), "refusal")
	}
	switch e := r.Exhausted; {
	case e == nil:
		return text + "\n"
	case !e.Complete:
		return fmt.Sprintf("%s\nKeys with an exhausted quota: %s of the %s that could be read; weir usage --above 100%% lists all\n", text, number(e.Customers), number(e.Of))
	case e.Customers > 0:
		return fmt.Sprintf("%s\nKeys with an exhausted quota: %s of %s; weir usage --above 100%% lists them\n", text, number(e.Customers), number(e.Of))
	default:
		return fmt.Sprintf("%s\nKeys with an exhausted quota: 0 of %s\n", text, number(e.Of))
	}
}

// describeRows returns a table of the rows that an import would add or change, the changed ones first.
func describeRows(rows []preview.Row, all int) string {
	const most = 100
	if len(rows) == 0 {
		return ""
	}
	rows = slices.Clone(rows)
	isNew := func(r preview.Row) int { return 1 - min(len(r.Before), 1) }
	slices.SortFunc(rows, func(a, b preview.Row) int { return cmp.Or(isNew(a)-isNew(b), a.Line-b.Line) })
	rows = rows[:min(len(rows), most)]
	t := &table{numbers: []bool{true, false, false, false}}
	t.add("LINE", "OVERRIDE", "BEFORE", "AFTER")
	for _, r := range rows {
		t.add(fmt.Sprint(r.Line), printable(strings.TrimPrefix(strings.TrimPrefix(r.Override, "override "), "of ")), orDash(r.Before), printable(r.After))
	}
	var b strings.Builder
	b.WriteString("\n")
	t.write(&b)
	if more := all - len(rows); more > 0 {
		fmt.Fprintf(&b, "and %s\n", english.Plural(int64(more), "further row"))
	}
	return b.String()
}
