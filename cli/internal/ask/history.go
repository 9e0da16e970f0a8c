package ask

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"strings"

	"weir/httpfront/adminapi"
	"weir/internal/english"
	"weir/internal/records/history"
)

// History lists the changes to a customer.
type History struct {
	Customer
	AdminPort
}

// Help implements kong.HelpProvider.
func (*History) Help() string {
	return `Lists the overrides, imports and blocks of a customer, and the resets, refunds and charges by operators, the latest first. An author is unverified unless it is the name of a token.

Example:

	# Show the changes to an organisation
	weir history --param org=acme`
}

// Run prints the changes.
func (h *History) Run(stdout io.Writer) error {
	subject, err := h.subject(false)
	if err != nil {
		return err
	}
	var found adminapi.History
	line, err := h.askOverrides("/v1/history?"+queryOf(subject).Encode(), nil, &found)
	switch {
	case err != nil:
		return err
	case len(found.Changes) == 0:
		return h.print(stdout, "The history has no change to "+printable(subject.String())+"\n", line)
	}
	texts := make([]string, len(found.Changes))
	for i, c := range found.Changes {
		texts[i] = describeHistory(c)
	}
	return h.print(stdout, strings.Join(texts, "\n"), line)
}

// describeHistory returns the lines of one change. A table would be too wide for a terminal.
func describeHistory(c history.Change) string {
	what, by := c.Action, history.Author(cmp.Or(c.By, "unknown"), c.Verified)
	if c.Units > 0 {
		what += " " + english.Number(c.Units) + " in"
	}
	text := printable(fmt.Sprintf("%s  %s  by %s", c.At.Local().Format("2006-01-02 15:04:05 MST"), strings.TrimSpace(what+" "+c.Name), by)) + "\n"
	if c.Reason != "" {
		text += "  reason: " + printable(c.Reason) + "\n"
	}
	if c.Before != "" || c.After != "" {
		text += "  before: " + printable(cmp.Or(c.Before, "none")) + "\n  after:  " + printable(cmp.Or(c.After, "none")) + "\n"
	}
	return text
}

// withReason adds a reason for the history to a query, which may be nil.
func withReason(query url.Values, reason string) url.Values {
	if query == nil {
		query = make(url.Values)
	}
	if reason != "" {
		query.Set("reason", reason)
	}
	return query
}
