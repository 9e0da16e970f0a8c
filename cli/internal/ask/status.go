package ask

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"weir/internal/english"
	"weir/internal/overview"
)

// Status shows the cluster as a node sees it.
type Status struct {
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Status) Help() string {
	return `Lists the nodes of the cluster, and each fault with its remedy.

Examples:

	# Ask the node on this machine
	weir status

	# Ask a node that has TLS and tokens
	weir status --admin https://weir-1.example.org:8081 \
	    --ca nodes-ca.pem --token-file admin-token

Notes:

Exit status: 0 if all is well, 1 if something is wrong, 2 if the usage is wrong or no node answers.

OWNED is the number of partitions that a member decides, REPLICAS the number of which it keeps the second copy, and COUNTS the number of its counts. ANSWERS is "no" for a failed member, and "slow" if its replicas are asked instead. A * marks a policy that differs from that of the asked node. Dropped takes, rejected requests and notes do not change the exit status.

The line Downgrade appears while the members differ in version. With --json, the field rollback always says how far back it can go.

Of several addresses in --admin or --http, every command uses the first node that is ready, or else the first that answers, and waits up to 2 seconds for each. It then stays with that node, so no change is sent twice. weir decide and weir ready use the first of --http, --admin, $WEIR_HTTP and $WEIR_ADMIN that is set.

From a node's tokens file, a command takes your token if its name is your login name, or else one without a name, or else the first with the right role. Commands follow $HTTP_PROXY, $HTTPS_PROXY and $NO_PROXY, and warn if a token goes through a proxy in plain text.`
}

// cluster is the answer of GET /v1/cluster.
type cluster overview.Cluster

// Run prints the members in a table, their faults, and notes. It reports whether all is well.
func (s *Status) Run(stdout io.Writer) (well bool, err error) {
	var found cluster
	line, err := s.ask("/v1/cluster?refusals=true", nil, &found)
	if err != nil {
		return false, err
	}
	return len(found.Faults) == 0, s.print(stdout, found.describe(), line)
}

func (c *cluster) IsComplete() bool { return len(c.Members) > 0 }

func (c *cluster) describe() string {
	var b strings.Builder
	name := printable(c.Name)
	fmt.Fprintf(&b, "Cluster %s, as %s sees it\n\n", printable(c.Label), name)
	rules := ""
	for _, m := range c.Members {
		if m.Name == c.Name {
			rules = m.Policy
		}
	}
	t := table{numbers: []bool{false, false, true, true, true, false, false, false}}
	t.add("MEMBER", "STATE", "OWNED", "REPLICAS", "COUNTS", "VERSION", "POLICY", "ANSWERS")
	for _, m := range c.Members {
		live, hash, answers := "-", printable(m.Policy[:min(len(m.Policy), 8)]), "yes"
		if m.Circuit == "open" {
			answers = "slow"
		}
		if m.LiveBuckets != nil {
			live = strconv.FormatInt(*m.LiveBuckets, 10)
		}
		switch {
		case m.State == "failed":
			answers = "no"
		case m.Policy != rules:
			hash += " *"
		}
		if m.Circuit == "open" && m.LiveBuckets == nil {
			answers = "no"
		}
		t.add(printable(m.Name), printable(m.State), strconv.Itoa(m.Owned), strconv.Itoa(m.Backed), live,
			printable(shortVersion(m.Version)), hash, answers)
	}
	c.addZones(&t)
	t.write(&b)
	if c.Primary != "" {
		fmt.Fprintf(&b, "\nThe primary is %s, so it owns every partition", printable(c.Primary))
	}
	fmt.Fprintf(&b, "\nReplication lag %.3fs; partitions moving %d, given %d, taken %d\n",
		c.Lag, c.Transfers.Moving, c.Transfers.Given, c.Transfers.Taken)
	b.WriteString(describeRefusals(c.Refusals))
	if r := c.Refusals; r != nil {
		b.WriteString(describePolicyAge(r.Policy) + describeDropped(r.Dropped))
	}
	b.WriteString("\n" + describeBroken(c.Refusals) + c.describeFaults())
	for _, note := range c.Notes {
		b.WriteString("Note: " + printable(note.Text) + "\n")
	}
	if c.showsDowngrade() {
		b.WriteString("\nDowngrade: " + printable(c.Rollback.Text) + "\n")
	}
	return b.String()
}

// showsDowngrade reports whether to print how far the cluster can be downgraded. That matters while the members differ in
// version.
func (c *cluster) showsDowngrade() bool {
	isMixed := slices.ContainsFunc(c.Members, func(m overview.Member) bool { return m.Version != c.Members[0].Version })
	return isMixed && c.Rollback != nil
}

func describePolicyAge(age *overview.PolicyAge) string {
	switch {
	case age == nil:
		return ""
	case age.Changed:
		return "The policy last changed at " + instant(age.Since, time.Now()) + "\n"
	}
	return "The policy has not changed since the start at " + instant(age.Since, time.Now()) + "\n"
}

// describeDropped returns a line with the takes that nodes have dropped, if there are any.
func describeDropped(byNode map[string]uint64) string {
	if len(byNode) == 0 {
		return ""
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(byNode)) {
		parts = append(parts, english.Number(int64(byNode[name]))+" on "+printable(name))
	}
	return "Takes dropped in the last ten minutes: " + enumerate(parts) +
		". Clients stopped waiting during a pause or overload, so these requests may be uncounted\n"
}

// describeBroken returns a line for each field that nearly all requests of a bucket lack.
func describeBroken(r *overview.Refusals) (text string) {
	if r == nil {
		return ""
	}
	for _, each := range r.Broken {
		text += fmt.Sprintf("Your API fails: nearly all requests of the bucket %s are invalid, and %s in the last minute lacked %s. "+
			"Send that field, or correct the bucket's key in the policy\n",
			printable(each.Bucket), english.Number(int64(each.Requests)), printable(each.Needs))
	}
	return text
}

// addZones adds a column to the table of members if any of them has a zone. It comes last, so that
// scripts find the others in their places.
func (c *cluster) addZones(t *table) {
	if !slices.ContainsFunc(c.Members, func(m overview.Member) bool { return m.Zone != "" }) {
		return
	}
	t.numbers = append(t.numbers, false)
	t.rows[0] = append(t.rows[0], "ZONE")
	for i, m := range c.Members {
		t.rows[i+1] = append(t.rows[i+1], printable(cmp.Or(m.Zone, "-")))
	}
}

// describeFaults returns a line for each fault, however long it is.
func (c *cluster) describeFaults() string {
	switch {
	case len(c.Faults) == 0 && describeBroken(c.Refusals) != "":
		return "No faults of the nodes themselves\n"
	case len(c.Faults) == 0:
		return "No faults\n"
	}
	width := 0
	for _, f := range c.Faults {
		width = max(width, utf8.RuneCountInString(printable(f.Member)))
	}
	var b strings.Builder
	for _, f := range c.Faults {
		text := strings.ReplaceAll(f.Text, "\n", "; ")
		if !f.Since.IsZero() {
			text += " (since " + instant(f.Since, time.Now()) + ")"
		}
		fmt.Fprintf(&b, "%-*s %s\n", width, printable(f.Member), printable(text))
	}
	return b.String()
}

// shortVersion returns only the commit of a version that Go made up for a build between releases,
// such as v1.2.4-0.20261217055807-59b724a0c1d2+dirty.
func shortVersion(version string) string {
	if i := strings.LastIndexByte(version, '-'); i >= 0 && len(version)-i > len("59b724a0c1d2") {
		return version[i+1:]
	}
	return version
}
