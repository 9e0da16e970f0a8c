package ask

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"weir/httpfront/adminapi"
)

// Top shows which callers and buckets have the most refusals, or who makes the most requests.
type Top struct {
	Busiest bool `help:"List the callers and networks with the most requests instead, refused or not. The numbers are estimates from a sample." env:"-"`
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Top) Help() string {
	return `Covers all nodes and the last ten minutes. Lists the most refusals, what shadow mode would refuse, the requests that lack a value for a bucket, and those that fall to "*" because no other route matches. Beside a caller's hash stands its address. To see what it was refused, pass the hash to weir why. Nodes with --show-accounts also name accounts.

Examples:

	# Show who is refused most
	weir top

	# Show who asks most
	weir top --busiest

Notes:

--busiest leaves out whoever does not stand out from the sample's noise. It does not examine routes without buckets, accounts with the bypass_flag, /v1/check, allowances or Envoy's descriptors.`
}

// Run prints the callers and buckets in tables.
func (t *Top) Run(stdout io.Writer) error {
	if t.Busiest {
		return t.showBusiest(stdout)
	}
	var found top
	line, err := t.ask("/v1/top", nil, &found)
	if err != nil {
		return err
	}
	if !t.JSON {
		found.addresses = t.findAddresses(&found)
	}
	return t.print(stdout, found.describe(), line)
}

// top is the answer of GET /v1/top, with what the command adds.
type top struct {
	adminapi.Top

	addresses map[string]string // addresses has the text that follows each caller's label, by the caller's hash.
}

// describeInterval describes the time that the lists cover. That time is shorter after a start of all nodes.
func (t *top) describeInterval() string {
	if t.Since.IsZero() {
		return "in the last " + wait(float64(t.Seconds))
	}
	return "since " + t.Since.Local().Format(withSeconds)
}

func (t *top) describe() string {
	var b strings.Builder
	var rows [][]string
	add := func(name string, n uint64) { rows = append(rows, []string{printable(name), strconv.FormatUint(n, 10)}) }
	flush := func(name, number, hint string) {
		if len(rows) > 0 {
			b.WriteString("\n")
			(&table{numbers: []bool{false, true}, rows: append([][]string{{name, number}}, rows...)}).write(&b)
			b.WriteString(hint)
		}
		rows = nil
	}
	if len(t.Callers)+len(t.Buckets)+len(t.Keys) == 0 {
		fmt.Fprintf(&b, "No request was refused %s, not counting the last 5 seconds or /v1/check\n", t.describeInterval())
	} else {
		fmt.Fprintf(&b, "Most refusals %s, on all nodes\n", t.describeInterval())
	}
	b.WriteString(describeSilent(t.Missing))
	for _, bucket := range t.Buckets {
		add(bucket.Name, bucket.Refused)
	}
	flush("BUCKET", "REFUSED", "")
	for _, bucket := range t.Shadow {
		add(bucket.Name, bucket.Refused)
	}
	flush("IN SHADOW MODE", "WOULD REFUSE", "")
	for _, c := range t.Callers {
		name := withAccount(c.Hash, t.Accounts[c.Hash])
		if c.Account != "" {
			name = withAccount(c.Hash, c.Account+", blocked")
		}
		add(name+t.addresses[c.Hash], c.Refused)
	}
	flush("CALLER", "REFUSED", "\nWhat a caller requests: weir why --caller HASH\n")
	for _, k := range t.Keys {
		add(describeQuery(k.Params), k.Refused)
	}
	flush("PARAMS", "REFUSED", "\nWho requests them: weir why --param NAME=VALUE\n")
	for _, c := range t.ShadowCallers {
		add(withAccount(c.Hash, t.Accounts[c.Hash])+t.addresses[c.Hash], c.Refused)
	}
	flush("CALLER, IN SHADOW MODE", "WOULD REFUSE", "\nWhat would be refused: weir why --caller HASH\n")
	for _, k := range t.ShadowKeys {
		add(describeQuery(k.Params), k.Refused)
	}
	flush("PARAMS, IN SHADOW MODE", "WOULD REFUSE", "")
	for _, r := range t.Rejected {
		add(r.Bucket+" needs "+r.Needs, r.Requests)
	}
	flush("REJECTED AS INVALID", "REQUESTS", "")
	for _, s := range t.ShadowSkipped {
		add(s.Bucket+" needs "+s.Needs, s.Requests)
	}
	flush("SKIPPED IN SHADOW MODE", "WOULD FAIL", "\nBefore you enforce such a bucket, send that field, or give the bucket a key with optional: true\n")
	for _, u := range t.Unlisted {
		add(u.Route, u.Requests)
	}
	flush(`FALLS TO "*"`, "REQUESTS", "")
	return b.String()
}

// describeSilent returns a line about the members whose requests an answer lacks, if there are any.
func describeSilent(members []string) string {
	if len(members) == 0 {
		return ""
	}
	return "Requests to " + printable(enumerate(members)) + " may be missing: no answer\n"
}
