package gateways

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// company follows docs/namespaces.md with three nodes, an application for each client, and two sites behind nginx.
// All have the route GET /search and the bucket user, and share the bucket monthly. Their only customer is acme.
type company struct {
	*fleet
	dir     string // has policies/, the operator's token and the backup
	disks   string // has a directory for each node
	teams   []*team
	monthly int // acme's limit
}

// A team owns a namespace.
type team struct {
	namespace string
	url, host string
	limit     int // of acme in user
	allowed   int // searches so far
}

// The namespaces of the applications, by their client, and those of the sites.
var (
	namespaceOfClient = map[string]string{"Go": "shop", "JavaScript": "blog", "Python": "wiki"}
	siteNamespaces    = []string{"news", "forum"}
)

// companyTokens returns the tokens file of the page, with further tokens for the wiki and the operator.
func companyTokens(t *testing.T) string {
	return nodetest.Block(t, namespacesPage, "tokens") + "decide:wiki the-token-of-the-wiki\nadmin " + nodetest.AdminToken + "\n"
}

func TestSeveralApplicationsCountExactly(t *testing.T) {
	effort.Gate(t)
	needs(t, "nginx")
	t.Parallel()
	clients := applications(t)
	for layout, flags := range map[string][]string{"ring": nil, "primary": {"--primary", "node1"}} {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			c := startCompany(t, flags)
			c.connect(clients)
			c.search("at the start")
			c.breakOneFile()
			c.repairAndReload()
			c.killFirstNode()
			c.restoreOnNewDisks()
			c.exhaustShop()
		})
	}
}

func startCompany(t *testing.T, flags []string) *company {
	c := &company{fleet: newFleet(t, 0), dir: t.TempDir(), disks: t.TempDir(), monthly: 50000}
	for _, name := range []string{"default", "shop", "blog", "wiki", "news", "forum"} {
		c.write(name, c.policy(name))
	}
	files := nodetest.NewCredentials(t)
	files.Write("tokens", []byte(companyTokens(t)))
	putFile(t, c.dir+"/token", nodetest.AdminToken)
	c.Token = nodetest.AdminToken
	c.Args = slices.Concat(flags, files.Flags(false), []string{"--policy", c.dir + "/policies/", "--forward-auth", "--forward-timeout", "5s"})

	check, _, _ := strings.Cut(nodetest.Block(t, namespacesPage, "start"), "\n")
	c.mustRun(1, check)
	c.startNodes(1, 2, 3)
	setPlan, _, _ := strings.Cut(nodetest.Block(t, namespacesPage, "two-searches"), "\n")
	c.mustRun(1, setPlan)
	c.mustRun(1, "weir override set --account acme --name rate --limit shop/user=40")
	c.awaitLimit("shop", "/search", "user", 40)
	return c
}

// policy returns the page's file for a namespace, or else a copy of the blog's. No unit of user drains during a test.
func (c *company) policy(namespace string) string {
	source := "blog.yaml"
	if namespace == "default" || namespace == "shop" {
		source = namespace + ".yaml"
	}
	text := strings.Replace(policyOfPage(c.T, source), "window: 1m", "window: 365d", 1)
	if slices.Contains(siteNamespaces, namespace) {
		text += "forward_auth: {from: [127.0.0.0/8], identity_headers: [x-weir-account]}\n"
	}
	return text
}

func (c *company) write(namespace, text string) {
	// Nodes read the folder at any time, so they must not see a part of the file.
	putFile(c.T, c.dir+"/next", text)
	shell(c.T, c.dir, "mkdir -p policies && mv next policies/"+namespace+".yaml")
}

// startNodes starts nodes with what their disks have, and waits until all three agree.
func (c *company) startNodes(nodes ...int) {
	for _, node := range nodes {
		name := fmt.Sprint("node", node)
		c.Start(node, "--name", name, "--snapshot", filepath.Join(c.disks, name))
	}
	c.AwaitAgreement(3, 1, 2, 3)
}

// connect starts the applications and nginx. Each application has the token of its namespace.
func (c *company) connect(clients map[string]startsApplication) {
	t := c.T
	tokenOf := func(role string) string {
		return regexp.MustCompile(`(?m)^` + role + ` +(\S+)`).FindStringSubmatch(companyTokens(t))[1]
	}
	var hosts []string
	for node := 1; node <= 3; node++ {
		hosts = append(hosts, strings.TrimSuffix(c.Net.At(node, 0), ":0"))
	}
	for _, client := range []string{"Go", "JavaScript", "Python"} {
		namespace := namespaceOfClient[client]
		link := connection{token: tokenOf("decide:" + namespace)}
		for _, host := range hosts {
			link.nodes = append(link.nodes, "http://"+host+":8080/ns/"+namespace)
		}
		c.teams = append(c.teams, &team{namespace: namespace, url: string(clients[client](t, link)), limit: 100})
	}
	c.teams[0].limit = 40 // by the page's override

	nginx := withSites(t, "nginx", siteNamespaces...)
	const token = `# proxy_set_header Authorization "Bearer TOKEN";`
	caller := fmt.Sprintf(`proxy_set_header Authorization "Bearer %s"; proxy_set_header X-Weir-Account $http_x_account;`, tokenOf("decide"))
	kind := proxyKinds()["nginx"]
	nginx.start(kind, hosts, append(kind.patient, [2]string{token, caller}))
	for _, namespace := range siteNamespaces {
		c.teams = append(c.teams, &team{namespace: namespace, url: "http://" + nginx.proxy, host: namespace + ".test", limit: 100})
	}
}

// run runs an operator's commands against a node.
func (c *company) run(node int, commands string) (string, error) {
	return runAsOperator(c.T, c.dir, []string{"WEIR_ADMIN=" + c.Net.At(node, 8081), "WEIR_TOKEN_FILE=token"}, commands)
}

func (c *company) mustRun(node int, commands string) string {
	c.T.Helper()
	printed, err := c.run(node, commands)
	if err != nil {
		c.T.Fatalf("%s: %v\n%s", commands, err, printed)
	}
	return printed
}

// A bucketState is what a peek shows of a bucket.
type bucketState struct {
	Bucket           string
	Limit, Remaining int
}

// peek returns acme's buckets for a path. It returns nil if the node does not serve the namespace.
func (c *company) peek(node int, namespace, path string) []bucketState {
	request := fmt.Sprintf(`{"method": "GET", "path": %q, "caller": {"account": "acme"}, "action": "peek"}`, path)
	status, text := nodetest.ReadAnswer(c.Send(http.MethodPost, c.Net.At(node, 8080)+"/ns/"+namespace+"/v1/decide", strings.NewReader(request)))
	if status == http.StatusServiceUnavailable {
		return nil
	}
	var answer struct{ Buckets []bucketState }
	if err := json.Unmarshal([]byte(text), &answer); err != nil || status != http.StatusOK {
		c.T.Fatalf("node %d, %s: %d %s", node, namespace, status, text)
	}
	return answer.Buckets
}

// awaitLimit waits until a bucket has a limit at all running nodes.
func (c *company) awaitLimit(namespace, path, bucket string, limit int) {
	c.T.Helper()
	for node := range c.Shown {
		eventually(c.T, fmt.Sprintf("%s/%s has the limit %d at node %d", namespace, bucket, limit, node), func() bool {
			return slices.ContainsFunc(c.peek(node, namespace, path), func(b bucketState) bool { return b.Bucket == bucket && b.Limit == limit })
		})
	}
}

// search lets acme search in each namespace, and checks all counts. The numbers differ, so that a mix-up would show.
func (c *company) search(when string) {
	c.T.Helper()
	for i, team := range c.teams {
		for range i + 1 {
			if status, body := getAs(c.T, team.url+"/search", team.host, "acme"); status != http.StatusOK {
				c.T.Fatalf("%s, %s answers %d %s", when, team.namespace, status, body)
			}
			team.allowed++
		}
	}
	c.checkCounts(when)
}

// checkCounts compares the counts in each namespace, and the list of usage, with the requests that were allowed.
// It asks the last two nodes, which always run and have all namespaces.
func (c *company) checkCounts(when string) {
	c.T.Helper()
	total := 0
	for _, team := range c.teams {
		total += team.allowed
	}
	for _, team := range c.teams {
		want := []bucketState{{"user", team.limit, team.limit - team.allowed}, {"monthly", c.monthly, c.monthly - total}}
		for node := 2; node <= 3; node++ {
			same(c.T, fmt.Sprintf("%s, %s at node %d", when, team.namespace, node), fmt.Sprint(c.peek(node, team.namespace, "/search")), fmt.Sprint(want))
		}
	}
	row := fmt.Sprintf("\nmonthly,acme,%d,%d,", total, c.monthly)
	eventually(c.T, when+", the list of usage has"+row, func() bool {
		printed, _ := c.run(2, "weir usage monthly --csv") // it fails while a node is down, because the list may be incomplete
		return strings.Contains(printed, row)
	})
}

// breakOneFile lets the blog make a typing error while the shop adds a limit.
func (c *company) breakOneFile() {
	c.write("blog", strings.Replace(c.policy("blog"), "limit:", "limt:", 1))
	withCart := strings.NewReplacer("\nbuckets:\n", "\nbuckets:\n  cart: {limit: 7, window: 1m}\n", "routes:\n", "routes:\n  GET /cart: [cart]\n")
	c.write("shop", withCart.Replace(c.policy("shop")))
	c.awaitLimit("shop", "/cart", "cart", 7)
	eventually(c.T, "weir status names the broken file", func() bool {
		printed, err := c.run(1, "weir status")
		return err != nil && strings.Contains(printed, "blog.yaml")
	})
	c.search("beside a broken file")
}

// repairAndReload also raises the shared quota.
func (c *company) repairAndReload() {
	c.write("blog", c.policy("blog"))
	c.monthly = 60000
	c.write("default", strings.Replace(nodetest.ReadFile(c.T, c.dir+"/policies/default.yaml"), "50000", "60000", 1))
	c.mustRun(1, "weir reload")
	c.awaitLimit("blog", "/search", "monthly", c.monthly)
	c.search("after a reload")
}

// killFirstNode kills the node that may be the primary. The node then restarts while the files of an application
// and of a site are broken.
func (c *company) killFirstNode() {
	c.AwaitCopies()
	c.Kill(1)
	c.search("just after a node has died")
	c.AwaitAgreement(2, 2, 3)
	c.search("without a node")

	broken := []string{"wiki", "news"}
	for _, namespace := range broken {
		c.write(namespace, "routes: [")
	}
	c.startNodes(1)
	for _, namespace := range broken {
		same(c.T, "the node serves "+namespace, fmt.Sprint(c.peek(1, namespace, "/search") != nil), "false")
	}
	c.search("beside a node that has started with broken files")
	for _, namespace := range broken {
		c.write(namespace, c.policy(namespace))
		c.awaitLimit(namespace, "/search", "user", 100)
	}
	c.search("after the node has returned")
}

// restoreOnNewDisks makes a backup, loses all nodes with their disks, and restores it.
func (c *company) restoreOnNewDisks() {
	c.mustRun(2, "weir backup weir.backup")
	for node := 1; node <= 3; node++ {
		c.Kill(node)
	}
	c.disks = c.T.TempDir()
	c.startNodes(1, 2, 3)
	same(c.T, "the new cluster", fmt.Sprint(c.peek(2, "shop", "/search")), "[{user 20 20} {monthly 5000 5000}]")
	c.mustRun(3, "weir restore weir.backup")
	c.checkCounts("after the restore")
	c.search("in the new cluster")
}

// exhaustShop shows that the shop's limit refuses at the exact request, and nobody else.
func (c *company) exhaustShop() {
	shop := c.teams[0]
	left := shop.limit - shop.allowed
	same(c.T, "the shop", application(shop.url).statuses(c.T, "acme", "/search", left+2), strings.Repeat("200 ", left)+"429 429")
	shop.allowed = shop.limit
	for _, team := range c.teams[1:] {
		status, _ := getAs(c.T, team.url+"/search", team.host, "acme")
		same(c.T, team.namespace, fmt.Sprint(status), "200")
		team.allowed++
	}
	c.checkCounts("at the end")
}
