package gateways

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

const (
	shopToken = "the-token-of-the-shop"
	blogToken = "the-token-of-the-blog"

	namespaceTokens = adminAndDecide + "decide:shop " + shopToken + "\ndecide:blog " + blogToken + "\n"

	// applicationPolicy is that of the shop and of the blog. No unit drains during a test.
	applicationPolicy = `version: 1
buckets:
  user: {limit: 3, window: 365d, refund_on: [5xx]}
  exports: {limit: 1, hold: 1h}
routes:
  GET /export: [exports]
  "*": [user]
`
)

// applicationFolder returns a folder with these namespaces, and a default.yaml without routes.
func applicationFolder(t *testing.T, names ...string) string {
	dir := folderOf(t)
	for _, name := range names {
		putFile(t, filepath.Join(dir, name+".yaml"), applicationPolicy)
	}
	return dir
}

// eachClient runs a test with the three clients and weir proxy. Each has an account of its own, its name.
func eachClient(t *testing.T, test func(t *testing.T, name string, start startsApplication)) {
	all := applications(t)
	all["proxy"] = startProxyApplication
	for name, start := range all {
		t.Run(name, func(t *testing.T) { test(t, name, start) })
	}
}

// startSecureNode starts a node with TLS and tokens, and returns its URL and the file of its CA.
func startSecureNode(t *testing.T) (url, caFile string) {
	files := nodetest.NewCredentials(t)
	files.Write("tokens", []byte(namespaceTokens))
	const free = "127.0.0.1:0" // the certificate has no other address
	flags := []string{"--policy", applicationFolder(t, "shop", "blog"), "--http", free, "--admin", free, "--gossip", free, "--rpc", free}
	node := nodetest.Run(t, nil, slices.Concat(flags, files.Flags(true), []string{"--in-memory"})...)
	node.AwaitReady()
	return "https://" + regexp.MustCompile(`http=(\S+)`).FindStringSubmatch(node.Stdout.String())[1], files.Path("ca")
}

func TestClientsCountRefundAndHoldSlotsInTheirNamespace(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	node, ca := startSecureNode(t)
	eachClient(t, func(t *testing.T, name string, start startsApplication) {
		// A plain token supplies no namespace, so only the address can have chosen it.
		shop := start(t, connection{[]string{node + "/ns/shop"}, nodetest.DecideToken, ca})
		blog := start(t, connection{[]string{node + "/ns/blog/"}, blogToken, ca})
		for _, app := range []application{shop, blog} {
			same(t, "refunded requests", app.statuses(t, name, "/broken", 4), "500 500 500 500")
			same(t, "searches", app.statuses(t, name, "/search", 4), "200 200 200 429")
			same(t, "slots of two exports in a row", app.body(t, name, "/export")+app.body(t, name, "/export"), "11")
			if name != "proxy" {
				same(t, "verify", app.body(t, name, "/direct/verify"), "ok")
				same(t, "batches", app.body(t, name+"2", "/direct/batch")+", "+app.body(t, name+"2", "/direct/batch"), "true true, true false")
			}
		}
		byToken := start(t, connection{[]string{node}, shopToken, ca})
		same(t, "the token's namespace", byToken.statuses(t, name, "/search", 1), "429")
	})
}

func TestClientsDoNotFailOpenInAWrongNamespace(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	node, ca := startSecureNode(t)
	eachClient(t, func(t *testing.T, name string, start startsApplication) {
		for mistake, c := range map[string]connection{
			"an unknown namespace": {[]string{node + "/ns/shpo"}, nodetest.DecideToken, ca},
			"another one's token":  {[]string{node + "/ns/shop"}, blogToken, ca},
		} {
			if name == "proxy" {
				_, process := launchProxy(t, c)
				same(t, mistake+" stops the start", fmt.Sprint(process.Wait() != 0, strings.Contains(process.Stderr.String(), "/ns/NAME")), "true true")
				continue
			}
			app := start(t, c)
			same(t, mistake, app.statuses(t, name, "/search", 2), "500 500")
			same(t, "verify with "+mistake, app.body(t, name, "/direct/verify"), "SetupError")
		}
		if name != "proxy" {
			same(t, "a forgotten prefix", start(t, connection{[]string{node}, nodetest.DecideToken, ca}).statuses(t, name, "/search", 2), "500 500")
		}
	})
}

// startThree starts three nodes with tokens. Each gets the flags, and its folder of policies.
func startThree(t *testing.T, folders [3]string, flags ...string) *fleet {
	f := newFleet(t, 0)
	f.Args = slices.Concat(flags, []string{"--forward-timeout", "5s", "--tokens-file", tempFile(t, "tokens", namespaceTokens)})
	f.Token = nodetest.AdminToken
	for i, folder := range folders {
		f.Start(i+1, "--name", fmt.Sprint("node", i+1), "--policy", folder)
	}
	f.AwaitAgreement(3, 1, 2, 3)
	return f
}

func TestClientsPassNodesThatLackTheirNamespace(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	broken := applicationFolder(t)
	putFile(t, broken+"/shop.yaml", "buckets: [")
	f := startThree(t, [3]string{applicationFolder(t), broken, applicationFolder(t, "shop")})
	var nodes []string
	for node := 1; node <= 3; node++ {
		nodes = append(nodes, "http://"+f.Net.At(node, 8080)+"/ns/shop")
	}
	// Only this field tells a client that it may send a charge to the next node. clients/scenarios.json has that case.
	for node := 1; node <= 2; node++ {
		call := strings.NewReader(`[{"route": "*", "caller": {"account": "ann"}, "action": "charge"}]`)
		status, body := nodetest.ReadAnswer(f.Send(http.MethodPost, f.Net.At(node, 8080)+"/ns/shop/v1/decide", call))
		same(t, "status and field", fmt.Sprint(status, " ", nodetest.Parse[map[string]any](t, body)["field"]), "503 namespace")
	}
	eachClient(t, func(t *testing.T, name string, start startsApplication) {
		app := start(t, connection{nodes: nodes, token: shopToken})
		if name != "proxy" {
			same(t, "verify", app.body(t, name, "/direct/verify"), "AwayError")
			same(t, "a batch", app.body(t, name+"2", "/direct/batch"), "true true")
		}
		same(t, "refunded requests", app.statuses(t, name, "/broken", 4), "500 500 500 500")
		same(t, "searches", app.statuses(t, name, "/search", 4), "200 200 200 429")
		same(t, "slots of two exports in a row", app.body(t, name, "/export")+app.body(t, name, "/export"), "11")
	})
}

func TestClientsFindThePrimaryInANamespace(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	folder := applicationFolder(t, "shop")
	f := startThree(t, [3]string{folder, folder, folder}, "--primary", "node2")
	var nodes []string
	var detours atomic.Int64 // decisions that other nodes were asked for
	for node := 1; node <= 3; node++ {
		relay := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: f.Net.At(node, 8080)})
		relay.Transport = &http.Transport{DisableKeepAlives: true}
		nodes = append(nodes, serveHandler(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if node != 2 && strings.HasSuffix(r.URL.Path, "/v1/decide") {
				detours.Add(1)
			}
			relay.ServeHTTP(w, r)
		}))+"/ns/shop/")
	}
	eachClient(t, func(t *testing.T, name string, start startsApplication) {
		app := start(t, connection{nodes: nodes, token: shopToken})
		visitors := 0 // each is new, so no hint about an owner applies
		eventually(t, "ten requests in a row go to the primary", func() bool {
			detours.Store(0)
			for range 10 {
				visitors++
				same(t, "a search", app.statuses(t, fmt.Sprint(name, visitors), "/search", 1), "200")
			}
			return detours.Load() == 0
		})
	})
}

func TestClientsKeepTheirLimitsBesideANamespaceThatNoNodeServes(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	folders := [3]string{applicationFolder(t, "blog"), applicationFolder(t, "blog"), applicationFolder(t, "blog", "wiki")}
	for _, folder := range folders {
		putFile(t, folder+"/shop.yaml", "buckets: [")
	}
	f := startThree(t, folders)
	in := func(namespace string) connection {
		c := connection{token: nodetest.DecideToken}
		for node := 1; node <= 3; node++ {
			c.nodes = append(c.nodes, "http://"+f.Net.At(node, 8080)+"/ns/"+namespace)
		}
		return c
	}
	eachClient(t, func(t *testing.T, name string, start startsApplication) {
		blog := start(t, in("blog"))
		same(t, "the blog", blog.statuses(t, name, "/search", 4), "200 200 200 429")
		for _, namespace := range []string{"shop", "typo"} {
			same(t, namespace+", which fails open", start(t, in(namespace)).statuses(t, name, "/search", 4), "200 200 200 200")
			same(t, "the blog after "+namespace, blog.statuses(t, name, "/search", 4), "429 429 429 429")
		}
	})
}
