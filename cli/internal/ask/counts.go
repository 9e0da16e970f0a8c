package ask

import (
	"cmp"
	"fmt"
	"io"

	"weir/httpfront/adminapi"
)

// Purge drops the counts that a flood of invented keys has left.
type Purge struct {
	UpTo   int64 `name:"up-to" placeholder:"N" help:"Also drop older counts of at most this many units."`
	DryRun bool  `name:"dry-run" help:"Only count them."`
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Purge) Help() string {
	return `Frees capacity after a flood of invented keys. It also ends the estimates of a day or more. Counts of accounts stay. A real customer whose count is dropped gets its units back, and weir usage calls the list of that period incomplete.

Examples:

	# See how many counts would go
	weir purge --dry-run

	# Drop the counts of at most one unit
	weir purge --up-to 1

Notes:

Exit status: 0, or 1 if a member did not answer, or 2 after an error.

It drops the counts of periods that began while a node was filling up, and have counted no more than their first request. In a period of less than a day, that request must have cost one unit; --up-to drops larger counts. It then removes the names of reported customers that have neither usage nor an override, or says why it removes none.`
}

// Run drops the counts on all nodes. It returns an error unless all have answered.
func (p *Purge) Run(stdout io.Writer) error {
	p.Timeout = max(p.Timeout, usageTimeout)
	var found purged
	line, err := p.ask(p.sign("/v1/purge", nil), adminapi.PurgeRequest{UpTo: p.UpTo, DryRun: p.DryRun}, &found)
	if !p.DryRun {
		err = p.withOutcomeHint(err, commandText("weir purge --dry-run").with("up-to", fmt.Sprint(p.UpTo)))
	}
	if err != nil {
		return err
	}
	return cmp.Or(p.print(stdout, found.describe(), line), errIfUnreached(found.Unreached))
}

type purged struct{ adminapi.Purged }

func (p *purged) describe() string {
	text := fmt.Sprintf("Counts dropped: %d, and any estimates of a day or more\n", *p.Counters) + lineIfAny("Unused names removed", p.Names)
	if p.DryRun {
		text = fmt.Sprintf("Counts that would be dropped: %d\n", *p.Counters) + lineIfAny("Unused names that would be removed", p.Names) +
			"Any estimates of a day or more would end too, so their keys would get their limits once more\n"
	}
	if p.NamesKept != "" {
		text += "All names stay: " + printable(p.NamesKept) + "\n"
	}
	return text + repeatFor(p.Unreached)
}

// Dismiss ends the fault that counts are lost.
type Dismiss struct {
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Dismiss) Help() string {
	return `Without this command, weir status reports lost counts, and members that have not returned since the cluster stopped, until those nodes return or the periods end. The same holds for customers and counts that weir usage lacks, until the next periods end; for a quota that an edit has replaced, until its old counts end; and for lost records, without an end. It changes no count.

Example:

	# Accept the loss of a node that is gone for good
	weir dismiss

Notes:

Exit status: 0, or 1 if a member did not answer, or 2 after an error.`
}

// Run dismisses the loss on all nodes. It returns an error unless all have answered.
func (d *Dismiss) Run(stdout io.Writer) error {
	var found dismissed
	err := d.show(stdout, d.sign("/v1/dismiss", nil), struct{}{}, &found)
	return cmp.Or(err, errIfUnreached(found.Unreached))
}

type dismissed struct{ adminapi.Dismissed }

func (d *dismissed) describe() string {
	return fmt.Sprintf("Partitions whose loss is dismissed: %d\n", *d.Partitions) +
		lineIfAny("Incomplete lists of usage dismissed", d.Gaps) + lineIfAny("Replaced quotas dismissed", d.ReplacedQuotas) + repeatFor(d.Unreached)
}

func lineIfAny(label string, n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%s: %d\n", label, n)
}

// unreachedError says that a change has missed some members, which do not learn of it by themselves.
type unreachedError struct{}

func (unreachedError) Error() string {
	return "some members did not answer; repeat the command when they do"
}

// IsPrinted makes the command exit with status 1, without printing the error. Its output already says so.
func (unreachedError) IsPrinted() {}

func errIfUnreached(unreached int) error {
	if unreached > 0 {
		return unreachedError{}
	}
	return nil
}

func repeatFor(unreached int) string {
	if unreached == 0 {
		return ""
	}
	return fmt.Sprintf("Members that did not answer: %d. Repeat the command when they do\n", unreached)
}
