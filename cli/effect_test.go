package cli

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"weir/internal/records/override"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const planRules = `version: 1
buckets:
  monthly: {limit: 5000, period: month, key: [params.org], flags: {PRO: 500_000}, report: true}
  tokens: {limit: 50, period: month, key: [params.team, params.model], flags: {BIG: 1000, SMALL: 5}}
  trial: {limit: 1, window: 1h, key: [params.app], enforce: false}
`

// withPlans is a node with planRules in a file.
type withPlans struct {
	withCustomers
	file  string
	clock *testclock.Clock
}

func startWithPlans(t *testing.T) withPlans {
	log, file, clock := new(nodetest.Output), writeTemp(t, planRules), testclock.New()
	nodes := nodetest.Start(t, 1, nodetest.ParsePolicy(t, planRules), clock, func(c *daemon.Config) {
		c.PolicyFile, c.Snapshot, c.Log = file, file+".state", slog.New(slog.NewTextHandler(log, nil))
	})
	return withPlans{withCustomers{t, nodes, log}, file, clock}
}

func (c withPlans) preview(old, new string) string {
	file := writeTemp(c.T, strings.Replace(planRules, old, new, 1))
	return strings.ReplaceAll(c.run("policy preview", file), file, "FILE")
}

// linesWith returns the lines of a text that contain a word.
func linesWith(text, word string) (lines string) {
	for line := range strings.Lines(text) {
		if strings.Contains(line, word) {
			lines += line
		}
	}
	return lines
}

func TestRenamedPlanIsForeseenAndIsAFault(t *testing.T) {
	t.Parallel()
	c := startWithPlans(t)
	c.importCSV("params.org,name,flags\nsecret,plan,PRO\nidle,plan,PRO", "")
	c.spend("secret", 6000, "")
	const cause = `flags: no bucket with params.org in its key has the plan "PRO"; use TEAM`
	same(t, "preview", c.preview("PRO", "TEAM"), `1 1 customer would be locked out

BUCKET   LOWER  HIGHER  LOCKED OUT  FREED
monthly      2       0           1      0

CUSTOMER    BUCKET    USED   BEFORE  AFTER  EFFECT
org=secret  monthly  6,000  500,000  5,000  locked out

2 overrides would become inert:
  override "plan" of org=idle: `+cause+`
  override "plan" of org=secret: `+cause+"\n")

	reload := func(rules string) string {
		if err := os.WriteFile(c.file, []byte(rules), 0o600); err != nil {
			t.Fatal(err)
		}
		return linesWith(c.run("reload"), "warning")
	}
	const fault = "has 2 inert overrides that its policy cannot apply, so customers may have the wrong limits (" + cause +
		"). Put the name back into the policy, or change the overrides; weir override list marks them"
	metric := func() string {
		_, text := nodetest.Get(t, "http://"+c.Nodes[0].Self().Admin+"/metrics")
		return linesWith(text, `weir_fault{kind="inert"}`)
	}
	same(t, "reload", reload(strings.Replace(planRules, "PRO", "TEAM", 1)), "0 warning: this node "+fault+"\n")
	status := c.run("status")
	same(t, "status", status[:1]+" "+linesWith(status, "inert"), "1 "+c.Nodes[0].Self().Name+" "+fault+" (since 2026-01-01 00:00:00 UTC)\n")
	same(t, "metric", metric(), `weir_fault{kind="inert"} 1`+"\n")
	same(t, "log", fmt.Sprint(strings.Count(c.log.String(), "has 2 inert overrides")), "1")
	same(t, "the log names no customer", linesWith(c.log.String(), "=secret"), "")
	same(t, "reload of the old file", reload(planRules), "")
	same(t, "metric afterwards", metric(), `weir_fault{kind="inert"} 0`+"\n")
}

func TestPolicyPreviewServesAPipeline(t *testing.T) {
	t.Parallel()
	c := startWithPlans(t)
	for i, used := range []int{999, 1000, 4999, 5000} {
		c.spend(fmt.Sprint("o", i), used, "")
	}
	same(t, "a cut", c.preview("5000", "1000"), `1 2 customers would be locked out

BUCKET   LOWER  HIGHER  LOCKED OUT  FREED
monthly      4       0           2      0

CUSTOMER  BUCKET    USED  BEFORE  AFTER  EFFECT
org=o2    monthly  4,999   5,000  1,000  locked out
org=o1    monthly  1,000   5,000  1,000  locked out
`)
	same(t, "a rise", c.preview("5000", "6000"), `0 No customer would be locked out, and 1 would be freed

BUCKET   LOWER  HIGHER  LOCKED OUT  FREED
monthly      0       4           0      1

CUSTOMER  BUCKET    USED  BEFORE  AFTER  EFFECT
org=o3    monthly  5,000   5,000  6,000  freed
`)
	same(t, "no edit", c.preview("", ""), "0 No customer would be locked out\n")
	same(t, "another key", c.preview("params.app", "ip64"), "1 No customer would be locked out\n\n"+
		`"trial" would begin anew: its key has changed from [params.app] to [ip64]`+"\n")
	same(t, "the end of shadow mode", c.preview(", enforce: false", ""), "1 No customer that weir could check would be locked out\n\n"+
		"Not checked: trial: it becomes enforced, and the bucket is not reported\n")
	same(t, "an invalid file", c.preview("limit: 5000", "limt: 5000")[:56], `2 weir: NODE: HTTP 400: policy: FILE:3: bucket "monthly"`)
	same(t, "a file for Envoy", c.preview(planRules, "domain: a\ndescriptors: []"),
		"2 weir: NODE: HTTP 400: policy: this is a file for --envoy-config, whose customers weir cannot list; give a policy file\n")
	same(t, "nothing has changed", c.firstLine("why --param org=o2"),
		"0 No limit of org=o2 refuses now, and weir remembers no recent refusal")
}

func TestDryRunShowsTheEffectAndTheRows(t *testing.T) {
	t.Parallel()
	c := startWithPlans(t)
	c.importCSV("params.org,name,flags\nacme,plan,PRO\nsame,plan,PRO\nlate,grace,PRO", "")
	c.spend("acme", 6000, "")
	c.spend("full", 5000, "")
	const file = "params.org,name,flags,extra.monthly,until\nsame,plan,PRO,,\nfull,top-up,,100,period-end\nacme,plan,(none),,\nlate,plan,(none),,"
	same(t, "dry run", c.importCSV(file, "--dry-run"), `0 The file is valid. Overrides that would be added: 2, changed: 1, unchanged: 1
1 customer would be locked out, and 1 would be freed

BUCKET   LOWER  HIGHER  LOCKED OUT  FREED
monthly      2       1           1      1

CUSTOMER  BUCKET    USED   BEFORE  AFTER  EFFECT
org=acme  monthly  6,000  500,000  5,000  locked out
org=full  monthly  5,000    5,000  5,100  freed

1 override would be overruled:
  override "grace" of org=late: flags, by the override "plan"

LINE  OVERRIDE              BEFORE    AFTER
   4  "plan" of org=acme    plan PRO  no plan
   3  "top-up" of org=full  -         monthly +100, until 2026-02-01 00:00 UTC
   5  "plan" of org=late    -         no plan
`)
	same(t, "nothing has changed", c.firstLine("why --param org=acme"),
		"0 No limit of org=acme refuses now, and weir remembers no recent refusal")
}

func TestDryRunOfOneRowSaysThatCountsAreUnknown(t *testing.T) {
	t.Parallel()
	c := startOne(t, "version: 1\nbuckets: {calls: {limit: 5, period: day}}")
	headline := func(limit string) string {
		return strings.Split(c.importCSV("account,limits.calls\nann,"+limit, "--dry-run"), "\n")[1]
	}
	same(t, "a fall", headline("1"), "No customer would be locked out, as far as weir knows the counts")
	same(t, "a rise", headline("9"), "No customer would be locked out")

	var rises strings.Builder
	for i := range override.MaxList {
		fmt.Fprintf(&rises, "a%d,9\n", i)
	}
	printed := c.importCSV("account,limits.calls\n"+rises.String()+"zed,1", "--dry-run")
	same(t, "a fall after a full list", strings.Split(printed, "\n")[1], "No customer would be locked out, as far as weir knows the counts")
}

// effectOf runs a command, and returns the paragraph about its effect.
func (c withPlans) effectOf(args string) string {
	c.clock.Advance(time.Second)
	return strings.TrimSuffix(strings.Split(c.run(args), "\n\n")[1], "\n") + "\n"
}

func TestSetAndRemoveShowTheirEffect(t *testing.T) {
	t.Parallel()
	c := startWithPlans(t)
	c.spend("acme", 5000, "")
	same(t, "an upgrade", c.effectOf("override set --param org=acme --flag PRO --billing-day 15"), `BUCKET    USED  BEFORE    AFTER  EFFECT
monthly  5,000   5,000  500,000  freed
No limit refuses org=acme now
In monthly, billing day 15 applies from 2026-02-01 00:00 UTC, when the running period ends
`)
	same(t, "a removal", c.effectOf("override remove --param org=acme"), `BUCKET    USED   BEFORE  AFTER  EFFECT
monthly  5,000  500,000  5,000  locked out
org=acme is refused now by bucket monthly, until 2026-02-01 00:00 UTC
In monthly, this removes the override's billing day or zone from 2026-02-01 00:00 UTC, when the running period ends
`)
	same(t, "a misspelt customer", c.effectOf("override set --param org=Acme --billing-day 15"), `No limit changes
No limit refuses org=Acme now
In monthly, billing day 15 applies at once; the period ends at 2026-01-15 00:00 UTC
weir has no count of org=Acme. Unless it is new or idle, check the spelling: Acme is not acme
`)
	same(t, "an extra for 45 days", linesWith(c.run("override set --param org=acme --extra monthly=10 --for 45d"), "warning"),
		"warning: the extra in monthly is granted again in each period, next at 2026-02-01 00:00 UTC; for a single top-up, end it at period-end\n")
	same(t, "a top-up", c.run("override set --param org=acme --extra monthly=10 --until period-end --by anna"), `0 The override of org=acme is set. It replaces: monthly +10 in each period

No limit changes
No limit refuses org=acme now

CUSTOMER  NAME  CHANGES      UNTIL                 BY                 SET                   REASON
org=acme  -     monthly +10  2026-02-01 00:00 UTC  anna (unverified)  2026-01-01 00:00 UTC
`)
}

func TestEffectNamesTheEndOfAnOverrideThatRefuses(t *testing.T) {
	t.Parallel()
	c := startWithPlans(t)
	c.spend("acme", 1, "")
	same(t, "the line", linesWith(c.run("override set --param org=acme --limit monthly=1 --for 5m"), "refused"),
		"org=acme is refused now by bucket monthly, at least until an override ends at 2026-01-01 00:05 UTC\n")
}

func TestEffectSaysWhatItAssumes(t *testing.T) {
	t.Parallel()
	c := startReporting(t)
	c.Decide(`{"buckets":["team"],"params":{"team":"a"},"action":"charge","cost":12}`)
	effectOf := func(args string) string { return strings.Split(c.run(args), "\n\n")[1] + "\n" }
	same(t, "an extra", effectOf("override set --param team=a --name deal --extra team=1 --until period-end"),
		`BUCKET  USED  BEFORE  AFTER  EFFECT
team      12      10     11  still refused (assumed)
`+assumedNote+"team=a is refused now by bucket team, unless its requests bring a higher limit\n")
	same(t, "a limit beats those of requests", effectOf("override set --param team=a --name deal --limit team=5"),
		`BUCKET  USED  BEFORE  AFTER  EFFECT
team      12      11      5  still refused
team=a is refused now by bucket team, until 2026-02-01 00:00 UTC
`)
}

func TestCommandsMarkWhatIsOverruled(t *testing.T) {
	t.Parallel()
	c := startWithPlans(t)
	c.run("override set --param org=acme --name grace --flag PRO --until 2026-01-08 --by anna")
	const grace = `Overruled in the override "grace" of org=acme: flags, by the override "plan"` + "\n"
	same(t, "set", linesWith(c.run("override set --param org=acme --name plan --no-flags --by billing"), "Overruled"), grace)
	same(t, "why", linesWith(c.run("why --param org=acme"), "Overruled"), grace)
	same(t, "list", c.run("override list"), `0 CUSTOMER  NAME   CHANGES                          UNTIL                 BY                    SET                   REASON
org=acme  grace  plan PRO (overruled, see below)  2026-01-08 00:00 UTC  anna (unverified)     2026-01-01 00:00 UTC
org=acme  plan   no plan                          -                     billing (unverified)  2026-01-01 00:00 UTC

`+grace)

	c.run("override set --param org=old --name deal --limit monthly=8000")
	upgrade := c.run("override set --param org=old --name plan --flag PRO")
	same(t, "an old limit", linesWith(upgrade, "No limit changes")+linesWith(upgrade, "Overruled"),
		"No limit changes\n"+`Overruled in the override "plan" of org=old: flags in monthly, by the limit of the override "deal"`+"\n")

	c.run("override set --param team=a --flag BIG")
	same(t, "two parts of a key", linesWith(c.effectOf("override set --param model=large --flag SMALL"), "warning"),
		"warning: overrides of model and team both set flags in tokens. The later one wins, so equal customers can get different limits; set them for one part of the key only\n")
	same(t, "their list", linesWith(c.run("override list --param team=a"), "Overruled"),
		"Overruled in the override of team=a: flags in tokens, by the override of model=large, where a request has both\n")
}

func TestStatusAndTopShowWhetherWeirHurts(t *testing.T) {
	t.Parallel()
	c := startWithPlans(t)
	figures := func() string {
		return linesWith(c.run("status"), "last minute") + linesWith(c.run("status"), "exhausted")
	}
	same(t, "at rest", figures(), "No request was decided in the last minute, not counting the last 5 seconds\nKeys with an exhausted quota: 0 of 0\n")
	c.spend("full", 5000, "")
	c.spend("other", 2, "")
	c.DecideMany(2, `{"buckets":["monthly"],"params":{"org":"full"}}`)
	c.DecideMany(4, `{"buckets":["trial"],"params":{"app":"a"}}`)
	c.clock.Advance(5 * time.Second)
	same(t, "status", figures(), "Refused in the last minute: 2 of 8 requests (25%), not counting the last 5 seconds; shadow mode would add 3 refusals\n"+
		"Keys with an exhausted quota: 1 of 2; weir usage --above 100% lists them\n")
	same(t, "top", strings.Split(c.run("top"), "\n\n")[2], "IN SHADOW MODE  WOULD REFUSE\ntrial                      3")
}
