package cli

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/internal/records/override"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const inMemory = "This change is in memory only, and is lost when all nodes stop. Run nodes with --snapshot on a working disk\n"

// withCustomers is a node with a policy for organisations.
type withCustomers struct {
	*testing.T
	*nodetest.Cluster
	log *nodetest.Output
}

func startWithCustomers(t *testing.T) withCustomers {
	const rules = "version: 1\nbuckets: {monthly: {limit: 5000, period: month, key: [params.org], flags: {PRO: 50000}}, user: {limit: 2, window: 1s}}\n"
	log, file := new(nodetest.Output), writeTemp(t, rules)
	return withCustomers{t, nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New(), func(c *daemon.Config) {
		c.PolicyFile, c.Log = file, slog.New(slog.NewTextHandler(log, nil))
	}), log}
}

func writeTemp(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// run runs a command, and returns its exit status and all its output.
func (c withCustomers) run(args string, more ...string) string {
	port := []string{"--admin", c.Nodes[0].Self().Admin}
	if strings.HasPrefix(args, "decide") {
		port = []string{"--http", c.Nodes[0].Self().HTTP}
	}
	status, stdout, stderr := command(append(append(strings.Fields(args), more...), port...)...)
	return fmt.Sprint(status, " ", stdout, strings.Replace(stderr, "http://"+port[1], "NODE", 1))
}

func (c withCustomers) importCSV(text, flags string) string {
	file := writeTemp(c.T, text)
	return strings.ReplaceAll(c.run("override import --by anna "+flags, file), file, "FILE")
}

// withoutEffect removes the second paragraph from the output of a change. effect_test.go tests it.
func withoutEffect(output string) string {
	head, rest, _ := strings.Cut(output, "\n\n")
	if _, overrides, ok := strings.Cut(rest, "\n\n"); ok {
		return head + "\n\n" + overrides
	}
	return head + "\n"
}

func TestOverrideCommands(t *testing.T) {
	t.Parallel()
	c := startWithCustomers(t)
	c.run("override set --param org=acme --flag PRO --billing-day 15 --by billing")
	same(t, "set", withoutEffect(c.run("override set --param org=acme --name launch --extra monthly=10,000 --for 3d --by anna --reason", "a\x1b[2J")),
		`0 The override "launch" of org=acme is set
`+inMemory+`
CUSTOMER  NAME    CHANGES                   UNTIL                 BY                    SET                   REASON
org=acme  -       plan PRO, billing day 15  -                     billing (unverified)  2026-01-01 00:00 UTC
org=acme  launch  monthly +10000            2026-01-04 00:00 UTC  anna (unverified)     2026-01-01 00:00 UTC  a\u001b[2J
`)
	const left = `CUSTOMER  NAME  CHANGES                   UNTIL                 BY                 SET                   REASON
org=acme  -     no plan, zone Asia/Tokyo  2027-01-03 15:00 UTC  anna (unverified)  2026-01-01 00:00 UTC
`
	same(t, "a gift without a name", c.run("override set --param org=acme --extra monthly=10,000 --until never"),
		"2 weir: NODE: HTTP 400: name: this would replace the override without a name (plan PRO, billing day 15); "+
			"to add to that, give this one a name; to replace it, remove it first; see --name, and weir override remove\n")
	c.run("override remove --param org=acme")
	c.run("override set --param org=acme --flag PRO --for 1d")
	c.run("override remove --param org=acme --name launch")
	same(t, "replace", withoutEffect(c.run("override set --param org=acme --no-flags --zone Asia/Tokyo --until 2027-01-04 --by anna")),
		"0 The override of org=acme is set. It replaces: plan PRO\n"+inMemory+"\n"+left)
	same(t, "list", c.run("override list"), "0 "+left)
	same(t, "another name", c.run("override remove --param org=acme --name launch"), "1 There was no override \"launch\" of org=acme\n\n"+left)
	same(t, "remove", withoutEffect(c.run("override remove --param org=acme")), "0 The override of org=acme is removed\n"+inMemory)
	same(t, "block", c.run("block --param org=acme --for 1h"),
		"0 org=acme is blocked until 01:00:00 UTC\nThis covers only requests that count in a bucket with params.org in its key\n"+inMemory)
	same(t, "unblock", c.run("unblock --param org=acme"), "0 org=acme is no longer blocked\n"+inMemory)

	for args, want := range map[string]string{
		"override set --flag PRO":                                "name the customer with one of --account ID, --param NAME=VALUE and --key-stdin",
		"override set --param acme":                              "--param: write a name and a value, as in org=acme",
		"override remove --param org=a --param org=b":            "--param: give it once; a customer is one value of one param",
		"override set --account 1 --limit 5":                     `--limit: write a bucket and a number, as in monthly=10000, not "5"`,
		"override set --account 1 --extra user=10k":              `--extra: "10k" is not a whole number of 0 or more; write all its digits, as in 10000`,
		"override set --account 1 --limit user=1 --until 1/4/27": `--until: "1/4/27" has two readings; write 2027-01-04 or 2027-04-01`,
		"override set --account 1 --limit usr=1":                 `NODE: HTTP 400: limits.usr: unknown bucket "usr"; did you mean "user"?`,
		"block --param org=a --account 1 --for 1h":               "give either --param or a caller",
	} {
		same(t, args, c.run(args), "2 weir: "+want+"\n")
	}
	same(t, "nothing is left", c.run("override list"), "0 There are no overrides\n")
}

func TestExportOfOverridesCanBeImported(t *testing.T) {
	t.Parallel()
	const export = `account,params.org,name,flags,limits.monthly,limits.user,extra.monthly,billing_day,zone,blocked,until,reason,by,at
'007,,,,,0,,,,,,,anna,2026-01-01T00:00:00Z
'123456789012345000,,,,,9,,,,,,,anna,2026-01-01T00:00:00Z
,'=1+1,'@x,(none),,,,,,,,"'-a,""b""\u000ac",anna,2026-01-01T00:00:00Z
,müller,z,PRO,20000,,,15,Europe/Berlin,,,,anna,2026-01-01T00:00:00Z
,müller,a,,,,10000,,,,2027-01-04T00:00:00.5Z,,anna,2026-01-01T00:00:00Z
,müller,block,,,,,,,yes,2026-01-02T00:00:00Z,,anna,2026-01-01T00:00:00Z
`
	c := startWithCustomers(t)
	same(t, "dry run", linesWith(c.importCSV(export, "--dry-run"), "valid"), "0 The file is valid. Overrides that would be added: 6, changed: 0, unchanged: 0\n")
	same(t, "an empty export", c.importCSV(c.run("override list --csv")[2:], "--dry-run"), "0 The file is valid. Overrides that would be added: 0, changed: 0, unchanged: 0\n")
	same(t, "import", c.importCSV(export, ""), "0 Overrides added: 6, changed: 0, unchanged: 0\n"+inMemory)
	same(t, "export", c.run("override list --csv"), "0 "+export)
	same(t, "a formula is a name", withoutEffect(c.run("override remove --param org==1+1 --name @x")), "0 The override \"@x\" of org==1+1 is removed\n"+inMemory)

	const saved = "Kunden 2027;;;\r\n\r\nParams.org;Name;Extra.monthly;Until;\r\nm\xfcller;a;10 000;04.01.2027 00:00:00,5;\r\n;;;;\r\n"
	same(t, "from a spreadsheet", c.importCSV(saved, ""), "0 Overrides added: 0, changed: 0, unchanged: 1\n"+inMemory+
		"The file is not UTF-8, and is read as Windows-1252. If that is wrong, names with accents do not match\n")
}

func TestInvalidImportNamesItsLineAndChangesNothing(t *testing.T) {
	t.Parallel()
	const header = "params.org,limits.monthly\ngood,1\n"
	var long strings.Builder // more than one list
	for i := range override.MaxList {
		fmt.Fprintf(&long, "org-%d,1\n", i)
	}
	c := startWithCustomers(t)
	for file, want := range map[string]string{
		"org,limit\nacme,5": "line 1: no header has a column account or params.NAME; begin the file with a line such as params.org,flags,limits.monthly, " +
			"or name the column as in --column 'Customer ID=params.org'",
		"account,biling day":         `line 1: unknown column "biling day"; did you mean billing_day?`,
		"account,flags,Flag":         `line 1: the column "Flag" is there twice`,
		"account,limits.usr\n\n1,1":  `line 3: limits.usr: unknown bucket "usr"; did you mean "user"?`,
		header + ",5":                "line 3: name the customer in exactly one column, account or params.NAME",
		header + "good,2":            "line 3: the override of org=good is also in line 2; delete one row, or give it another name",
		header + "acme,unlimited":    `line 3: limits.monthly: "unlimited" is not a whole number of 0 or more; write all its digits, as in 10000`,
		header + "1.2E+17,5":         `line 3: params.org: "1.2E+17" looks like an ID that a spreadsheet has rewritten; format the column as text and enter the IDs again, or write '1.2E+17 if that is the ID`,
		header + long.String() + "z": "line 10003: the override changes nothing; give flags, limits, extra, a billing day or a zone",
		header + "123456789012345000,5": "line 3: every long ID has zeros after its 15th digit, as if a spreadsheet had rounded it; " +
			"format the column as text and enter the IDs again, or put ' before them if they are right",
	} {
		same(t, fmt.Sprintf("%.60q", file), c.importCSV(file, ""), "2 weir: FILE: "+want+"\n")
	}
	same(t, "list", c.run("override list"), "0 There are no overrides\n")
}

func TestChangesAreLoggedWithTheirAuthor(t *testing.T) {
	t.Parallel()
	c := startWithCustomers(t)
	c.importCSV("params.org,flags\nsecret-1,PRO\nsecret-2,PRO", "")
	for _, args := range []string{
		"override set --param org=secret --extra monthly=5 --for 1h --reason why", "override remove --param org=secret",
		"block --ip 192.0.2.1 --for 1h", "unblock --ip 192.0.2.1", "purge", "dismiss", "reload",
		"decide --action peek --bucket monthly --param org=secret", "decide --action reset --bucket monthly --param org=secret",
	} {
		c.run(args + " --by anna")
	}
	c.Decide(`{"action":"reset","buckets":["user"],"caller":{"account":"secret"}}`) // by an API server
	var got strings.Builder
	for _, m := range regexp.MustCompile(`msg=(.* by=.*\n)`).FindAllStringSubmatch(c.log.String(), -1) {
		got.WriteString(regexp.MustCompile(`[0-9a-f]{16}`).ReplaceAllString(m[1], "H"))
	}
	same(t, "log", got.String(), `"a list of overrides is set" added=2 changed=0 unchanged=0 by=anna verified=false storage=memory unreached=0
"an override is set" param=org subject_hash=H name="" terms="monthly +5" until=2026-01-01T01:00:00Z reason=why by=anna verified=false storage=memory unreached=0
"an override is removed" param=org subject_hash=H name="" was_set=true by=anna verified=false storage=memory unreached=0
"a caller is blocked" caller_hash=H for=1h0m0s reason="" by=anna verified=false unreached=0
"a caller is no longer blocked" caller_hash=H was_blocked=true by=anna verified=false unreached=0
"junk counts are dropped, as an operator asked" up_to=0 counters=0 names=0 by=anna verified=false unreached=0
"lost counts are dismissed, as an operator asked" partitions=0 by=anna verified=false unreached=0
"the policy file is in force, as an operator asked" policy=H by=anna verified=false
"counts are changed, as an operator asked" action=reset buckets=[monthly] caller_hash=H params=[org:H] by=anna verified=false
`)
}

func TestExamplesOfOverridesWork(t *testing.T) {
	t.Parallel()
	const page = "../docs/overrides.md"
	_, blocks := nodetest.ReadPage(t, page)
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, nodetest.Block(t, page, "limits.yaml")), nil)
	examples, file := 0, ""
	for _, b := range blocks {
		if b.Language == "csv" {
			file = writeTemp(t, b.Text)
		}
		for _, m := range regexp.MustCompile(`(?m)^weir ([^>\n]*)`).FindAllStringSubmatch(b.Text, -1) {
			args := regexp.MustCompile(`"[^"]*"|\S+`).FindAllString(strings.Replace(m[1], "customers.csv", file, 1), -1)
			if status, _, says := command(append(args, "--admin", c.Nodes[0].Self().Admin)...); status != exitOK {
				t.Errorf("%s\nexits with %d: %s", m[0], status, says)
			}
			examples++
		}
	}
	if examples == 0 {
		t.Error("no example was found")
	}
}

func TestOnlyAnExtraThatOutlastsItsPeriodIsGrantedInEach(t *testing.T) {
	t.Parallel()
	c := startWithCustomers(t)
	c.run("override set --param org=late --billing-day 15")
	for args, want := range map[string]string{
		"org=acme --until period-end": "monthly +7",
		"org=acme --until 2026-01-20": "monthly +7",
		"org=acme --until 2026-02-02": "monthly +7 in each period",
		"org=acme --until never":      "monthly +7 in each period",
		"org=late --until period-end": "monthly +7",
		"org=late --until 2026-01-20": "monthly +7 in each period",
	} {
		const extra = `monthly \+7( in each period)?`
		customer := " --param " + strings.Fields(args)[0]
		c.run("override set --name top-up --extra monthly=7 --param " + args)
		same(t, "the list of "+args, find(extra, c.run("override list"+customer)), want)
		c.run("override remove --name top-up" + customer)
		same(t, "the history of "+args, find(extra, c.run("history"+customer)), want)
	}
}

func TestOverrideOfAModelSaysHowManyItLocksOut(t *testing.T) {
	t.Parallel()
	const rules = "version: 1\nbuckets: {tokens: {limit: 1, period: month, key: [params.org, params.model], report: true}}\n"
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())}
	c.run("override set --param model=large --name launch --extra tokens=5 --until never")
	for _, org := range []string{"a", "b", "c"} {
		c.Decide(`{"buckets":["tokens"],"params":{"model":"large","org":"` + org + `"}}`)
	}
	const want = "This locks out 3 customers\n"
	same(t, "remove", linesWith(c.run("override remove --param model=large --name launch"), "locks out"), want)
	c.run("override set --param model=large --limit tokens=9")
	same(t, "set", linesWith(c.run("override set --param model=large --limit tokens=1"), "locks out"), want)
}

func TestChangeThatAMemberHasMissedExitsWith1(t *testing.T) {
	t.Parallel()
	for args, answer := range map[string]string{"purge": `"counters":0`, "dismiss": `"partitions":0`, "forget two": `"member":"two"`} {
		for unreached := range 2 {
			node := fakeNode(t, func(string) (int, string) {
				return http.StatusOK, fmt.Sprintf(`{%s,"unreached":%d}`, answer, unreached)
			})
			status, _, _ := command(append(strings.Fields(args), "--admin", node)...)
			same(t, "the status of "+args, fmt.Sprint(status), fmt.Sprint(unreached))
		}
	}
}

func TestListOfOverridesPrintsTheWarningsOfTheNode(t *testing.T) {
	t.Parallel()
	node := fakeNode(t, func(string) (int, string) { return http.StatusOK, `{"overrides":[],"warnings":["n2 did not answer"]}` })
	for _, format := range []string{"--csv", "--json", "--spreadsheet=false"} {
		status, _, stderr := command("override", "list", format, "--admin", node)
		same(t, format, fmt.Sprint(status, " ", stderr), "0 weir: warning: n2 did not answer\n")
	}
}

func TestOverrideSaysThatItCannotSeeTheRunningPeriods(t *testing.T) {
	t.Parallel()
	const day, topUp = "override set --param org=acme --billing-day 15", "override set --param org=globex --extra seats=5 --until period-end"
	c := startOne(t, fmt.Sprintf(seatRules, ""))
	same(t, "a billing day", linesWith(c.run(day), "In seats"), "In seats, billing day 15 applies when a running period ends. "+
		"weir cannot see the running periods; one that begins now ends at 2026-01-15 00:00 UTC\n")
	same(t, "a top-up", linesWith(c.run(topUp), "warning"), "warning: weir cannot see the running periods in seats, "+
		"so period-end means 2026-02-01 00:00 UTC; one that began under another billing day or zone ends at another time\n")
	c = startOne(t, fmt.Sprintf(seatRules, ", report: true"))
	same(t, "a billing day with report", linesWith(c.run(day), "In seats"),
		"In seats, billing day 15 applies at once; the period ends at 2026-01-15 00:00 UTC\n")
	same(t, "a top-up with report", linesWith(c.run(topUp), "warning"), "")
}

func TestExtraInAPeriodNeedsAnEnd(t *testing.T) {
	t.Parallel()
	const rules = `version: 1
buckets:
  tokens: {limit: 9, period: month, key: [params.org, params.model], report: true}
  daily:  {limit: 9, period: day, key: [params.org]}
  user:   {limit: 9, window: 1m}`
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())}
	const asks = "2 weir: --extra: %s would get the extra again in each period; " +
		"add --until period-end for a single top-up, or --for, or --until with a time or never\n"
	same(t, "a day", c.run("override set --param org=acme --extra daily=5"), fmt.Sprintf(asks, "daily"))
	same(t, "a part of the key", c.run("override set --param model=large --extra tokens=5"), fmt.Sprintf(asks, "tokens"))
	same(t, "two ends", c.run("override set --param org=acme --extra daily=5 --for 1d --until never"),
		"2 weir: --until never contradicts --for; give only one of them\n")
	same(t, "what is stored", linesWith(c.run("override list"), "+5"), "")
	for _, args := range []string{"--param org=acme --extra daily=5 --until Never", "--account ann --extra user=5"} {
		same(t, args, c.run("override set " + args)[:2], "0 ")
	}
	c.run("override set --param org=beta --name top-up --extra daily=5 --until period-end")
	same(t, "the same top-up again", c.run("override set --param org=beta --name top-up --extra daily=5"), fmt.Sprintf(asks, "daily"))
}
