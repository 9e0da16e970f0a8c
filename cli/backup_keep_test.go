package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const keptRules = `
version: 1
buckets:
  monthly: {limit: 1000, key: [params.org], counts: cost, period: month}
  minute:  {limit: 1000, key: [params.org], counts: cost, window: 1m}
`

// nightly is a job that writes each backup to the same file.
type nightly struct {
	t     *testing.T
	clock *testclock.Clock
	file  string
}

func newNightly(t *testing.T) nightly {
	effort.Long(t)
	t.Parallel()
	return nightly{t, testclock.New(), filepath.Join(t.TempDir(), "b")}
}

func spending(bucket string, org, cost int) string {
	return fmt.Sprintf(`{"buckets":[%q],"params":{"org":"%d"},"cost":%d}`, bucket, org, cost)
}

// newCluster starts a cluster without any state, in which that many customers then spend units.
func (n nightly) newCluster(bucket string, customers, cost int) withCustomers {
	c := withCustomers{T: n.t, Cluster: nodetest.Start(n.t, 1, nodetest.ParsePolicy(n.t, keptRules), n.clock)}
	for org := range customers {
		c.Decide(spending(bucket, org, cost))
	}
	return c
}

var keptDate = regexp.MustCompile(`\.\d{4}-\d\d-\d\dT\d{6}Z`)

// run returns the status and the warnings of the next night's backup.
func (n nightly) run(c withCustomers) string {
	n.clock.Advance(24 * time.Hour)
	out := c.run("backup", n.file)
	lines := append([]string{out[:1]}, regexp.MustCompile(`(?m)^weir: .*`).FindAllString(out, -1)...)
	return keptDate.ReplaceAllString(strings.ReplaceAll(strings.Join(lines, "\n"), n.file, "b"), ".DATE")
}

func (n nightly) kept() []string {
	names, _ := filepath.Glob(n.file + ".*")
	return names
}

func TestBackupKeepsTheOneFromBeforeALoss(t *testing.T) {
	n := newNightly(t)
	const reminder = "\nweir: warning: b.DATE.kept is from before a loss; restore it if you have not, and then remove it"
	same(t, "before the loss", n.run(n.newCluster("monthly", 20, 400)), "0")
	c := n.newCluster("monthly", 20, 7) // it has as many counts
	const loss = "\nweir: warning: the previous backup is kept, because it has what the cluster lacks (buckets: 20)"
	same(t, "after it", n.run(c), "0"+loss+reminder)
	same(t, "a night later", n.run(c), "0"+reminder)
	if len(n.kept()) != 1 {
		t.Fatalf("the kept files are %s", n.kept())
	}
	good := n.kept()[0]

	for range 4 {
		c = n.newCluster("monthly", 1, 7)
		n.run(c)
	}
	same(t, "files after further losses", fmt.Sprint(len(n.kept())), "3")
	c.run("restore", good)
	same(t, "restored", c.Left(spending("monthly", 0, 0)), "monthly=593")
}

func TestBackupKeepsNothingWithoutALoss(t *testing.T) {
	n := newNightly(t)
	if err := os.WriteFile(n.file, []byte("no backup"), 0o600); err != nil {
		t.Fatal(err)
	}
	same(t, "over another file", n.run(n.newCluster("minute", 0, 0)), "0")
	limited := n.newCluster("minute", 20, 900)
	same(t, "with rate limits", limited.run("backup", n.file)[:1], "0")
	same(t, "which have expired", n.run(n.newCluster("minute", 0, 0)), "0")

	c := n.newCluster("monthly", 20, 400)
	c.run("override set --param org=1 --limit monthly=1")
	c.run("block --account 666 --for 100h")
	same(t, "with quotas", n.run(c), "0")
	c.run("override remove --param org=1")
	c.run("unblock --account 666")
	for org := range 20 {
		c.Decide(strings.Replace(spending("monthly", org, 400), "{", `{"action":"refund",`, 1))
	}
	same(t, "after removals and refunds", n.run(c), "0")
	same(t, "kept", fmt.Sprint(n.kept()), "[]")
}
