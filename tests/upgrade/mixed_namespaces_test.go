package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/apitest"
	"weir/tests/kit/foldertest"
	"weir/tests/kit/nodetest"
)

// These files need the day on which months start. Nothing drains or expires during a test.
const (
	defaultFile = `version: 1
buckets:
  team: {limit: 1000, period: month, starts: %d, key: [account], report: true}
  user: {limit: 100, window: 366d}
routes: {GET /: [user, team]}
`
	shopFile = `version: 1
shared_buckets: [team]
buckets:
  user:    {limit: 50, window: 366d}
  monthly: {limit: 500, period: month, starts: %d, zone: Asia/Tokyo, key: [account], report: true}
routes: {GET /: [user, monthly, team]}
`
)

// So many accounts give each of three nodes some counts to hold, and some replicas.
const companyAccounts = 60

// company is a cluster with a folder of policies, in which all accounts send the same requests.
type company struct {
	*ledger
	folder string
	// policy is the value of --policy for the nodes that start next. It is the folder by default.
	policy string
	// inDefault and inShop are the numbers of requests that each account has sent to these namespaces.
	inDefault, inShop int
}

func newCompany(t *testing.T) *company {
	c := &company{ledger: &ledger{fleet: newFleet(t, 0), dir: t.TempDir(), versions: map[int]string{}}}
	c.folder = foldertest.Files{"default": fmt.Sprintf(defaultFile, distantDay())}.Write(t, t.TempDir())
	c.policy = c.folder
	return c
}

func (c *company) addShop() {
	foldertest.Files{"shop": fmt.Sprintf(shopFile, distantDay())}.Write(c.T, c.folder)
}

func (c *company) start(v version, nodes ...int) {
	c.T.Helper()
	c.Args = []string{"--policy", c.policy, "--forward-timeout", "5s"}
	for _, node := range nodes {
		c.restart(node, v)
	}
	c.settle()
}

// weir runs a command of the current binary against a node. The command must succeed.
func (c *company) weir(node int, args string) string {
	c.T.Helper()
	return outputIn(c.T, c.dir, nodetest.Program(c.T), append(strings.Fields(args), "--timeout", "1m", "--admin", c.Net.At(node, 8081))...)
}

// expectLeft sends a request of each account to a node, and compares what its buckets have left.
func (c *company) expectLeft(node int, prefix, action, want string) {
	c.T.Helper()
	var requests []string
	for account := range companyAccounts {
		requests = append(requests, fmt.Sprintf(`{"route":"GET /","action":%q,"caller":{"account":"%d"}}`, action, account))
	}
	body := strings.NewReader("[" + strings.Join(requests, ",") + "]")
	status, answer := nodetest.ReadAnswer(c.Send(http.MethodPost, c.Net.At(node, 8080)+prefix+"/v1/decide", body))
	if status != http.StatusOK {
		c.T.Fatalf("after %s, node %d answers %d %s", c.event, node, status, answer)
	}
	for account, d := range nodetest.Parse[[]nodetest.Decision](c.T, answer) {
		var left []string
		for _, b := range d.Buckets {
			left = append(left, fmt.Sprint(b.Bucket, "=", b.Remaining))
		}
		if got := strings.Join(left, " "); got != want || d.Degraded {
			c.T.Fatalf("after %s, account %d has %s at node %d%s, want %s; degraded: %t",
				c.event, account, got, node, prefix, want, d.Degraded)
		}
	}
}

func (c *company) spendInDefault(node int) {
	c.T.Helper()
	c.inDefault++
	c.expectLeft(node, "", "take", fmt.Sprintf("user=%d team=%d", 100-c.inDefault, 1000-c.inDefault-c.inShop))
}

func (c *company) spendInShop(node int) {
	c.T.Helper()
	c.inShop++
	want := fmt.Sprintf("user=%d monthly=%d team=%d", 50-c.inShop, 500-c.inShop, 1000-c.inDefault-c.inShop)
	c.expectLeft(node, "/ns/shop", "take", want)
}

// expectUsage checks that a node's list of a bucket is complete, and has every account with that usage.
func (c *company) expectUsage(node int, bucket string, used int) {
	c.T.Helper()
	var got, want []string
	for _, row := range splitLines(c.weir(node, "usage --csv "+bucket))[1:] {
		got = append(got, strings.Join(strings.Split(row, ",")[:3], ","))
	}
	for account := range companyAccounts {
		want = append(want, fmt.Sprintf("%s,%d,%d", bucket, account, used))
	}
	slices.Sort(got)
	slices.Sort(want)
	same(c.T, fmt.Sprintf("the usage at node %d after %s", node, c.event), fmt.Sprint(got), fmt.Sprint(want))
}

// spendInBoth spends in both namespaces through a node, and checks its lists.
func (c *company) spendInBoth(node int) {
	c.T.Helper()
	c.spendInShop(node)
	c.spendInDefault(node)
	c.expectUsage(node, "shop/monthly", c.inShop)
	c.expectUsage(node, "team", c.inDefault+c.inShop)
}

// identity returns the hash of a node's policy, the hash and the partitions of an account, and the names and periods of all.
func (c *company) identity(node int) string {
	c.T.Helper()
	var view struct {
		Members []struct{ Admin, Policy string }
	}
	var inspection struct {
		CallerHash string `json:"caller_hash"`
		Keys       []struct {
			Bucket    string
			Partition int
		}
	}
	_, cluster := c.Get(c.Net.At(node, 8081) + "/v1/cluster")
	c.must(json.Unmarshal([]byte(cluster), &view))
	inspected := postFields(c.T, c.Net.At(node, 8081), "inspect", `"route":"GET /","caller":{"account":"1"}`)
	c.must(json.Unmarshal([]byte(inspected), &inspection))
	var policies []string
	for _, m := range view.Members {
		policies = append(policies, m.Policy)
	}
	if policies[0] == "" || inspection.CallerHash == "" {
		c.T.Fatalf("a hash is missing in %v or %v", view, inspection)
	}
	return fmt.Sprint(slices.Compact(policies), inspection, slices.Sorted(strings.Lines(c.weir(node, "usage --csv"))))
}

// mixWithNamespaces moves two nodes from default.yaml to its folder while it upgrades them. It then adds a namespace while node 3 still
// runs the release.
func mixWithNamespaces(t *testing.T, old, current version) {
	c := newCompany(t)
	c.policy = filepath.Join(c.folder, "default.yaml")
	c.start(old, 1, 2)
	c.policy = c.folder
	c.start(old, 3)
	c.spendInDefault(1)
	before := c.identity(1)
	for node := 1; node <= 2; node++ {
		c.Leave(node)
		c.start(current, node)
		same(t, "hashes, names and counts after the move", c.identity(node), before)
	}

	c.addShop()
	for node := 1; node <= 3; node++ {
		c.weir(node, "reload")
	}
	for node := 1; node <= 3; node++ {
		c.spendInBoth(node)
	}
	nodetest.Eventually(t, "the versions agree on the folder", func() bool { return faultsAt(t, c.Net.At(3, 8081)) == "" })

	c.killSettled(1) // the release decides with its replicas
	c.settle()
	c.spendInBoth(2)
	c.spendInBoth(3)
	c.start(current, 1)
	c.spendInBoth(1)
	c.killSettled(3) // the others decide with the replicas that the release has sent them
	c.settle()
	c.spendInBoth(1)
	c.start(old, 3)

	for node := 1; node <= 2; node++ { // only the release keeps counts and names
		c.Leave(node)
		c.must(os.RemoveAll(filepath.Join(c.dir, fmt.Sprint(node))))
		c.settle()
	}
	c.spendInBoth(3)
	c.start(current, 1)
	c.spendInBoth(1)
}

// relayBesideTheRelease gives a new file first to the release, which takes no relayed calls, and then to a current node.
func relayBesideTheRelease(t *testing.T, old, current version) {
	c := newCompany(t)
	withoutShop := c.folder
	c.folder = foldertest.Files{"default": fmt.Sprintf(defaultFile, distantDay())}.Write(t, t.TempDir())
	foldertest.Files{"shop": "version: 1\nbuckets: {user: {limit: 9, window: 366d}}\nroutes: {'*': [user]}\n"}.Write(t, c.folder)
	start := func(node int, v version, folder string) {
		c.Args = []string{"--policy", folder, "--forward-timeout", "5s", "--forward-auth"}
		c.restart(node, v)
		c.settle()
	}
	status := func(node int) string {
		r := apitest.Send(t, c.HTTP, http.MethodGet, c.Net.At(node, 8080)+"/ns/shop/v1/forward-auth?refusal=403", "",
			"X-Forwarded-Method", "GET", "X-Forwarded-Uri", "/", "X-Forwarded-For", "192.0.2.1")
		return fmt.Sprint(r.Status)
	}
	start(1, current, withoutShop)
	start(2, old, c.folder)
	same(t, "the proxy must ask the release itself", status(1)+" "+status(2), "503 200")
	start(3, current, c.folder)
	same(t, "the node relays past the release", status(1), "200")
}

// goBackWithNamespaces takes all nodes back to the release, one at a time. It then restarts them on the files that the release
// has written, and returns.
func goBackWithNamespaces(t *testing.T, old, current version) {
	c := newCompany(t)
	c.addShop()
	c.start(current, 1, 2, 3)
	c.spendInBoth(1)
	c.weir(2, "override set --account vip --limit shop/user=40 --limit team=7")
	overrides := c.weir(2, "override list --csv")
	expectOverrides := func(when string) {
		t.Helper()
		const peek = `{"route":"GET /","caller":{"account":"vip"}}`
		api := c.Net.At(1, 8080)
		same(t, "the overrides "+when, c.weir(1, "override list --csv"), overrides)
		same(t, "their effect "+when, nodetest.NewClient(t, api).Left(peek), "user=100 team=7")
		same(t, "their effect in the shop "+when, nodetest.NewClient(t, api+"/ns/shop").Left(peek), "user=40 monthly=500 team=7")
		nodetest.Eventually(t, "there is no fault "+when, func() bool { return faultsAt(t, c.Net.At(1, 8081)) == "" })
	}

	for node := 1; node <= 3; node++ {
		c.Leave(node)
		c.start(old, node)
		c.spendInBoth(node)
	}
	expectOverrides("under the release")
	c.stopCluster()
	c.start(old, 1, 2, 3)
	c.spendInBoth(2)

	for node := 1; node <= 3; node++ {
		c.Leave(node)
		c.start(current, node)
		c.spendInBoth(node)
	}
	expectOverrides("after the return")
}
