package nodes

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/foldertest"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// shopFile has one bucket of each kind that outlasts a restart. Its month is not that of the calendar.
const shopFile = `version: 1
shared_buckets: [monthly]
buckets:
  user:   {limit: 10, window: 366d}
  billed: {limit: 100, period: month, starts: 15, key: [account], report: true}
  fixed:  {limit: 100, fixed: 100d}
routes: {GET /: [user, billed, fixed, monthly]}
`

var twoApplications = foldertest.Files{
	"default": "version: 1\nbuckets: {monthly: {limit: 100, period: month, key: [account], report: true}}",
	"shop":    shopFile,
	"blog":    "version: 1\nshared_buckets: [monthly]\nroutes: {GET /: [monthly]}",
}

// company is a cluster whose nodes each have their own folder of policies, and their own snapshot.
type company struct {
	*nodetest.Cluster
	t   *testing.T
	dir string
}

func newCompany(t *testing.T) company {
	return company{nodetest.Start(t, 0, nil, testclock.New()), t, t.TempDir()}
}

func (c company) write(name string, files foldertest.Files) string {
	return files.Write(c.t, filepath.Join(c.dir, name))
}

func (c company) start(name string, files foldertest.Files) *node.Node {
	return c.Add(func(config *daemon.Config) {
		config.Name = name
		config.PolicyFile = c.write(name, files)
		config.Snapshot = filepath.Join(c.dir, name+".snapshot")
	})
}

func (c company) stop(n *node.Node) {
	c.Nodes = slices.DeleteFunc(c.Nodes, func(other *node.Node) bool { return other == n })
	same(c.t, "the stop", n.Close(context.Background()), nil)
}

// ask asks a node about a request of the account, and returns what each bucket has left, or else the status of the problem.
func (c company) ask(n *node.Node, namespace, action string, account int) string {
	body := fmt.Sprintf(`{"route":"GET /","action":%q,"caller":{"account":"%d"}}`, action, account)
	code, answer := nodetest.NewClient(c.t, n.Self().HTTP).Post("/ns/"+namespace+"/v1/decide", "application/json", body)
	if code != http.StatusOK {
		return fmt.Sprint(code)
	}
	var words []string
	for _, b := range nodetest.Parse[nodetest.Decision](c.t, answer).Buckets {
		words = append(words, fmt.Sprint(b.Bucket, "=", b.Remaining))
	}
	return strings.Join(words, " ")
}

const accounts = 20

// askAll is ask for each of the accounts, which lie in many partitions.
func (c company) askAll(when string, n *node.Node, namespace, action, want string) {
	c.t.Helper()
	for account := range accounts {
		same(c.t, fmt.Sprintf("account %d %s", account, when), c.ask(n, namespace, action, account), want)
	}
}

// usage returns the answer of a node about the usage of a bucket.
func (c company) usage(n *node.Node, query string) string {
	code, list := nodetest.Get(c.t, "http://"+n.Self().Admin+"/v1/usage?"+query)
	return fmt.Sprint(code, " ", strings.Join(strings.Fields(list), ""))
}

func (c company) awaitFaults(n *node.Node, want string) {
	c.t.Helper()
	var got string
	defer func() { same(c.t, "the faults", got, want) }()
	nodetest.Eventually(c.t, "the faults", func() bool {
		got = faultsAt(c.t, n.Self().Admin)
		return got == want
	})
}

func TestStatusHasAFaultWhileCallsNameAnUnknownNamespace(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := newCompany(t)
	a, b := c.start("a", twoApplications), c.start("b", twoApplications)
	same(t, "a typing error", c.ask(b, "shpo", "take", 1), "400")
	same(t, "a forgotten prefix", c.ask(b, "default", "take", 1), "400")
	const want = `b has rejected calls for the unknown namespace "shpo" and without a namespace within the last minute, ` +
		"so an application fails its requests. Correct its token or the /ns/NAME in its address of weir, or add the namespace's file"
	nodetest.Eventually(t, "the other node shows: "+want, func() bool {
		all := overviewOf(t, a).Faults
		return len(all) == 1 && all[0].Member+" "+all[0].Text == want
	})
	_, metrics := nodetest.Get(t, "http://"+b.Self().Admin+"/metrics")
	same(t, "the metric", strings.Contains(metrics, "\nweir_fault{kind=\"namespace\"} 1\n"), true)
	c.Clock.Advance(time.Minute)
	c.awaitFaults(a, "")
}

func TestNewFileGets503UntilItHasReachedTheNode(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := newCompany(t)
	a, b := c.start("a", twoApplications.Without("blog")), c.start("b", twoApplications.Without("blog"))
	same(t, "while no node has the file", c.ask(b, "blog", "take", 0), "400")
	c.write("a", twoApplications)
	a.Reload()
	nodetest.Eventually(t, "the other node answers 503", func() bool { return c.ask(b, "blog", "take", 0) == "503" })
	c.askAll("at the node with the file", a, "blog", "take", "monthly=99")
	c.write("b", twoApplications)
	b.Reload()
	c.askAll("at the other node", b, "blog", "take", "monthly=98")
	nodetest.Eventually(t, "an unknown namespace gets 400 again", func() bool { return c.ask(b, "wiki", "take", 0) == "400" })
}

// The node with the broken file writes snapshots, and days pass, in which it could take the counts and names for leftovers.
func TestFileThatIsBrokenAtAStartKeepsItsCounts(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	broken := twoApplications.With("shop", foldertest.Broken)
	for _, fixedBy := range []string{"a reload", "a restart"} {
		t.Run(fixedBy, func(t *testing.T) {
			t.Parallel()
			c := newCompany(t)
			n := c.start("a", twoApplications)
			c.askAll("at first", n, "shop", "take", "user=9 billed=99 fixed=99 monthly=99")
			usage := c.usage(n, "bucket=shop/billed")
			same(t, "the customers in "+usage, strings.Count(usage, `"used":1,`), accounts)
			for _, left := range []string{"monthly=98", "monthly=97"} {
				c.stop(n)
				n = c.start("a", broken)
				c.Clock.Advance(48 * time.Hour)
				c.askAll("with a broken file", n, "shop", "take", "503")
				c.askAll("in the blog", n, "blog", "take", left)
				same(t, "the usage with a broken file", c.usage(n, "bucket=shop/billed")[:3], "503")
			}
			if fixedBy == "a restart" {
				c.stop(n)
				n = c.start("a", twoApplications)
			} else {
				c.write("a", twoApplications)
				n.Reload()
			}
			same(t, "the usage after the fix", c.usage(n, "bucket=shop/billed"), usage)
			c.askAll("after the fix", n, "shop", "take", "user=8 billed=98 fixed=98 monthly=96")
			c.awaitFaults(n, "")
		})
	}
}

// Only the snapshot says under which calendar and window the counts were made, if the fix edits these, too.
func TestFixThatEditsTheFileRefillsNobody(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := newCompany(t)
	n := c.start("a", twoApplications)
	c.askAll("at first", n, "shop", "take", "user=9 billed=99 fixed=99 monthly=99")
	c.stop(n)
	c.stop(c.start("a", twoApplications.With("shop", foldertest.Broken)))
	edited := strings.NewReplacer("starts: 15", "starts: 20", "window: 366d", "window: 300d").Replace(shopFile)
	n = c.start("a", twoApplications.With("shop", edited))
	c.askAll("after the fix", n, "shop", "take", "user=8 billed=98 fixed=98 monthly=98")
}

func TestNodeWithABrokenFileHoldsItsCountsForTheOthers(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := newCompany(t)
	a := c.start("a", twoApplications)
	b := c.start("b", twoApplications.With("shop", foldertest.Broken))
	c.askAll("at the broken node", b, "shop", "take", "503")
	c.askAll("at the other one", a, "shop", "take", "user=9 billed=99 fixed=99 monthly=99")
	usage := c.usage(a, "bucket=shop/billed")
	same(t, "the customers in "+usage, strings.Count(usage, `"used":1,`), accounts)
	c.stop(a)
	c.stop(b)
	b = c.start("b", twoApplications)
	same(t, "the usage after the fix", c.usage(b, "bucket=shop/billed"), usage)
	c.askAll("after the fix", b, "shop", "take", "user=8 billed=98 fixed=98 monthly=98")
}

func TestEnvoyPortRefusesATokenOfOneNamespace(t *testing.T) {
	t.Parallel()
	const shopToken = "a-shop-token-of-tests"
	tokens := filepath.Join(t.TempDir(), "tokens")
	putFile(t, tokens, "decide:shop "+shopToken+"\ndecide "+nodetest.DecideToken)
	c := oneForEnvoy(t, func(c *daemon.Config) { c.Credentials.Tokens = tokens })
	conn, err := grpc.NewClient(c.Nodes[0].EnvoyAddress(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	entries := []*common.RateLimitDescriptor_Entry{{Key: "remote_address", Value: "192.0.2.1"}}
	ask := func(token string) string {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+token)
		response, err := rls.NewRateLimitServiceClient(conn).ShouldRateLimit(ctx, &rls.RateLimitRequest{
			Domain:      "shop", // a domain is no namespace, even if it has the same name
			Descriptors: []*common.RateLimitDescriptor{{Entries: entries}},
		})
		if err != nil {
			return fmt.Sprint(status.Code(err), ": ", status.Convert(err).Message())
		}
		return fmt.Sprint(response.Statuses[0].LimitRemaining)
	}
	same(t, "the shop's token", ask(shopToken), "Unauthenticated: "+
		"this token is only for the namespace shop, and Envoy's domains belong to none; use one with the plain role decide")
	same(t, "a plain token", ask(nodetest.DecideToken), "59")
}
