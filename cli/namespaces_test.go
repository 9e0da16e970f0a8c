package cli

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/policy"
	"weir/policy/file"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// These are the files of docs/namespaces.md, except that the blog also has a plan.
const (
	sharedQuota = "version: 1\nbuckets:\n  monthly: {limit: 5000, period: month, key: [account], report: true, flags: {PRO: 50000}}\n"
	shopLimits  = "version: 1\nshared_buckets: [monthly]\nbuckets:\n  user: {limit: 20, window: 1m}\n" +
		"routes:\n  GET /search: [user, monthly]\n  \"*\": [user]\n"
	blogLimits = "version: 1\nshared_buckets: [monthly]\nbuckets:\n  user: {limit: 100, window: 1m, flags: {GOLD: 200}}\n" +
		"routes:\n  GET /search: [user, monthly]\n  \"*\": [user]\n"
)

// writeFolder writes the three files, with some replaced or added. An empty text leaves a file out.
func writeFolder(t *testing.T, changes map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{"default.yaml": sharedQuota, "shop.yaml": shopLimits, "blog.yaml": blogLimits}
	maps.Copy(files, changes)
	for name, text := range files {
		if text == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// inFolder runs a command in which DIR stands for a folder, and returns its exit status and all its output.
func inFolder(dir, args string) string {
	status, stdout, stderr := command(strings.Fields(strings.ReplaceAll(args, "DIR", dir))...)
	return strings.ReplaceAll(fmt.Sprint(status, " ", stdout, stderr), dir, "DIR")
}

func loadFolder(t *testing.T, dir string) *policy.Policy {
	t.Helper()
	loaded, err := file.LoadPath(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	return loaded.Policy
}

func startFolder(t *testing.T, changes map[string]string) withCustomers {
	t.Helper()
	dir := writeFolder(t, changes)
	useFolder := func(c *daemon.Config) { c.PolicyFile = dir }
	return withCustomers{T: t, Cluster: nodetest.Start(t, 1, loadFolder(t, dir), testclock.New(), useFolder)}
}

// sendIn sends a request to an endpoint of a namespace, so many times.
func (c withCustomers) sendIn(namespace, endpoint string, times int, request string) {
	c.T.Helper()
	for range times {
		status, answer := c.Post("/ns/"+namespace+"/v1/"+endpoint, "application/json", request)
		if status != http.StatusOK {
			c.T.Fatal(status, answer)
		}
	}
}

const acmeSearches = `{"route":"GET /search","caller":{"account":"acme"}}`

func TestDecideAsksInANamespace(t *testing.T) {
	t.Parallel()
	c := startFolder(t, nil)
	left := func(args string) string {
		var cells []string
		for line := range strings.Lines(linesWith(c.run("decide --account acme "+args), " yes ")) {
			fields := strings.Fields(line)
			cells = append(cells, fields[0]+" "+fields[3])
		}
		return strings.Join(cells, ", ")
	}
	same(t, "the shop", left("--namespace shop --path /search"), "user 19, monthly 4,999")
	same(t, "the blog", left("--namespace blog --path /search"), "user 99, monthly 4,998")
	same(t, "an operator's name", left("--bucket shop/user"), "shop/user 18")
	same(t, "the default namespace", left("--namespace default --bucket monthly --action peek"), "monthly 4,998")

	same(t, "a reset in the shop", c.firstLine("decide --account acme --action reset --namespace shop --bucket user"),
		"0 Account acme (session): reset done, which erased 2 in user")
	same(t, "the blog after that", left("--namespace blog --path /search --action peek"), "user 99, monthly 4,998")
	same(t, "a reset of the shared bucket", c.firstLine("decide --account acme --action reset --bucket monthly"),
		"0 Account acme (session): reset done, which erased 2 in monthly")
}

func TestMistakesWithNamespacesGetARemedy(t *testing.T) {
	t.Parallel()
	c := startFolder(t, nil)
	const (
		refused   = "NODE: HTTP 400: "
		inEither  = `unknown bucket "user"; did you mean "blog/user" or "shop/user"?`
		malformed = `--namespace: "../x" is malformed; a namespace has up to 32 lower-case letters, digits, - and _, beginning with a letter`
	)
	for args, want := range map[string]string{
		"decide --account acme --path /search": refused +
			"namespace: missing, and default.yaml has no routes; end the node's address with /ns/NAME, or add --namespace NAME",
		"decide --account acme --bucket user": refused +
			"namespace: missing, and default.yaml has no routes; end the node's address with /ns/NAME, or add --namespace NAME",
		"decide --account acme --namespace shop --bucket shop/user": refused +
			`buckets: unknown bucket "shop/user"; with --namespace, write "user"`,
		"decide --account acme --namespace wiki --path /": refused + `namespace: unknown namespace "wiki"`,
		"decide --account acme --namespace ../x --path /": malformed,
		"why --namespace ../x --key k":                    malformed,
		"policy show --namespace ../x":                    malformed,
		"policy preview --namespace ../x any.yaml":        malformed,
		"why --namespace wiki --key k":                    refused + `namespace: unknown namespace "wiki"`,
		"why --namespace shop --account acme": "--namespace is only for --key; " +
			"callers belong to all namespaces, and a bucket is named as in --bucket shop/user",
		"why --bucket user": refused + "bucket: " + inEither,
		"usage user":        refused + "bucket: " + inEither,
		"override set --account acme --limit user=3": refused + "limits.user: " + inEither,
	} {
		same(t, args, c.run(args), "2 weir: "+want+"\n")
	}
}

func TestUnansweredDecideNamesItsNamespace(t *testing.T) {
	t.Parallel()
	node := failingNode(t, hangUp)
	_, _, said := command("decide", "--namespace", "shop", "--bucket", "user", "--account", "acme", "--http", node)
	_, check, _ := strings.Cut(said, "check with ")
	same(t, "the check", check, "weir decide --action peek --namespace shop --bucket user --account acme --http "+node+"\n")
}

func TestWhyKeepsTheRoutesOfNamespacesApart(t *testing.T) {
	t.Parallel()
	c := startFolder(t, map[string]string{"blog.yaml": blogLimits + "global: {limit: 2, window: 1m, effect: none}\n"})
	c.sendIn("shop", "decide", 21, acmeSearches)
	c.sendIn("blog", "decide", 4, acmeSearches)
	said := c.run("why --account acme")
	same(t, "the shop", squeezed(linesWith(said, "shop: ")), "00:00:00 1 session - shop/user shop: GET /search\n")
	same(t, "the blog", squeezed(linesWith(said, "blog: ")), "00:00:00 2 session - blog/global blog: GET /search\n")
	same(t, "one bucket", linesWith(c.run("why --bucket shop/user"), "blog"), "")
	same(t, "the global bucket", c.firstLine("why --bucket blog/global"),
		"1 Bucket blog/global is limited now: refused by the global limit of blog, free again in 30s")
}

func TestWhyNamesTheNamespaceOfACostlyRoute(t *testing.T) {
	t.Parallel()
	c := startFolder(t, map[string]string{"shop.yaml": shopLimits + "  GET /export: [monthly: 3000]\n"})
	c.sendIn("shop", "decide", 1, `{"route":"GET /export","caller":{"account":"acme"}}`)
	same(t, "the verdict", c.firstLine("why --account acme"),
		"1 Account acme is limited now: refused by bucket monthly, with 2,000 left; shop: GET /export costs 3,000")
}

func TestWhyExplainsTheKeyOfOneNamespace(t *testing.T) {
	t.Parallel()
	c := startFolder(t, nil)
	const check = `{"checks":[{"key":"mail","limit":1,"window":"1h"}]}`
	c.sendIn("shop", "check", 3, check)
	c.sendIn("blog", "check", 1, check)
	same(t, "the shop", squeezed(c.run("why --namespace shop --key mail")),
		"1 Key mail in shop is limited now: refused by the limit in the request, free again in 1h\n\n"+
			"LAST TIMES CREDENTIAL ADDRESS BUCKET ROUTE\n00:00:00 2 - - - shop: -\n")
	for _, namespace := range []string{"blog", "default"} {
		same(t, namespace, c.run("why --key mail --namespace", namespace),
			"0 Key mail in "+namespace+" has no recent refusal that weir remembers; a peek shows what it has left\n")
	}
	same(t, "all namespaces", squeezed(linesWith(c.run("why --key mail"), "shop")), "00:00:00 2 - - - shop: -\n")
}

func TestCommandsForCustomersUseTheOperatorsNames(t *testing.T) {
	t.Parallel()
	const daily = "version: 1\nbuckets: {daily: {limit: 9, period: day, key: [account], report: true}}\nroutes: {\"*\": [daily]}\n"
	c := startFolder(t, map[string]string{"wiki.yaml": daily + "credentials: [api_key]\n", "mail.yaml": daily})
	c.sendIn("wiki", "decide", 3, acmeSearches)
	c.sendIn("mail", "decide", 1, acmeSearches)
	c.run("override set --account acme --limit wiki/daily=40")
	const day = ",2026-01-01T00:00:00Z,2026-01-02T00:00:00Z\n"
	const header = "0 bucket,account,used,limit,starts,ends\n"
	same(t, "usage", c.run("usage --csv"), header+"mail/daily,acme,1,9"+day+"wiki/daily,acme,3,40"+day)

	exported := strings.TrimPrefix(c.run("override list --csv"), "0 ")
	c.importCSV(strings.Replace(exported, ",40,", ",50,", 1), "")
	c.run("decide --action refund --namespace wiki --bucket daily --account acme")
	same(t, "after an import and a refund", c.run("usage --csv wiki/daily"), header+"wiki/daily,acme,2,50"+day)
	same(t, "the history", find(`refund 1 in \S+`, c.run("history --account acme")), "refund 1 in wiki/daily")

	c.run("block --account acme --for 1h")
	same(t, "a block covers the credential of one file", c.firstLine("decide --namespace wiki --path / --account acme --credential api_key"),
		"1 refused by the block of an operator; weir why shows whose, why and until when")
}

func TestListNamesTheNamespaceInWhichAPlanIsOverruled(t *testing.T) {
	t.Parallel()
	withPro := strings.Replace(blogLimits, "GOLD: 200", "PRO: 150, GOLD: 200", 1)
	const inBlog = `flags in the namespace blog, by the override "later"`
	for name, test := range map[string]struct {
		files       map[string]string
		later, want string
	}{
		"the blog has both plans": {map[string]string{"blog.yaml": withPro}, "--flag GOLD", inBlog},
		"two namespaces have both": {map[string]string{"blog.yaml": withPro, "wiki.yaml": withPro}, "--flag GOLD",
			`flags in the namespaces blog and wiki, by the override "later"`},
		"only the default file has both": {
			map[string]string{"default.yaml": strings.Replace(sharedQuota, "PRO:", "GOLD: 9, PRO:", 1),
				"shop.yaml": strings.Replace(withPro, ", GOLD: 200", "", 1)},
			"--flag GOLD", `flags in the namespace default, by the override "later"`},
		"a limit overrules the rest": {map[string]string{"blog.yaml": withPro}, "--flag GOLD --limit monthly=7 --limit blog/user=8",
			inBlog + "\n" + `flags in monthly, by the limit of the override "later"`},
		"no file has both":        {nil, "--flag GOLD", ""},
		"the same plan":           {map[string]string{"blog.yaml": withPro}, "--flag PRO", ""},
		"it is overruled in each": {map[string]string{"blog.yaml": withPro}, "--no-flags", `flags, by the override "later"`},
	} {
		t.Run(name, func(t *testing.T) {
			c := startFolder(t, test.files)
			c.run("override set --account acme --name first --flag PRO")
			c.run("override set --account acme --name later " + test.later)
			const head = `Overruled in the override "first" of account acme: `
			marks := strings.ReplaceAll(linesWith(c.run("override list"), "Overruled"), head, "")
			same(t, "the marks", strings.TrimSpace(marks), test.want)
		})
	}
}

func TestPreviewComparesTheFileOfOneNamespace(t *testing.T) {
	t.Parallel()
	c := startFolder(t, nil)
	c.sendIn("shop", "decide", 5, acmeSearches)
	preview := func(changes map[string]string, args string) string {
		return inFolder(writeFolder(t, changes), "policy preview --admin "+c.Nodes[0].Self().Admin+" "+args)
	}
	const (
		ofShop       = "--namespace shop DIR/shop.yaml"
		harmless     = "0 No customer would be locked out\n"
		withDefaults = "warning: default.yaml differs from the one in force, so this previews its edits, too\n"
	)
	same(t, "no edit", preview(nil, ofShop), harmless)
	same(t, "default.yaml needs no flag", preview(nil, "DIR/default.yaml"), harmless)
	same(t, "the file alone", preview(map[string]string{"default.yaml": ""}, ofShop), harmless)
	same(t, "without the flag", preview(nil, "DIR/shop.yaml"),
		"2 weir: the cluster has the namespaces default, blog and shop; add --namespace NAME to say which one DIR/shop.yaml is for\n")
	same(t, "a misspelt namespace", preview(nil, "--namespace shpo DIR/shop.yaml"),
		harmless+"\nwarning: the cluster has no namespace shpo yet, so this previews a new one\n")
	same(t, "a folder", preview(nil, "DIR"),
		"2 weir: DIR is a folder; preview each edited file by itself, as in --namespace shop DIR/shop.yaml\n")

	rekeyed := map[string]string{"shop.yaml": strings.Replace(shopLimits, "window: 1m", "window: 1m, key: [account]", 1)}
	same(t, "an edit of the shop", find(`\S+ would begin anew`, preview(rekeyed, ofShop)), `"shop/user" would begin anew`)

	lower := map[string]string{"default.yaml": strings.Replace(sharedQuota, "5000,", "5,", 1)}
	said := preview(lower, ofShop)
	same(t, "an edit beside it", squeezed(linesWith(said, "locked out")),
		"1 1 customer would be locked out\naccount=acme monthly 5 5,000 5 locked out\n")
	same(t, "its warning", linesWith(said, "warning"), withDefaults)

	added := map[string]string{
		"default.yaml": sharedQuota + "  hourly: {limit: 9, window: 1h}\n",
		"shop.yaml":    strings.Replace(shopLimits, "[monthly]", "[monthly, hourly]", 1),
	}
	same(t, "a new shared bucket", linesWith(preview(added, ofShop), "warning"), withDefaults)
	_, why, _ := strings.Cut(preview(map[string]string{"default.yaml": "version: 1\n"}, ofShop), "policy: ")
	same(t, "a dropped shared bucket", why,
		`default.yaml would break the namespace blog, so edit that first: `+
			`blog.yaml:2: default.yaml has no bucket "monthly"; declare it there`+"\n")
}

func TestShowPrintsOneNamespace(t *testing.T) {
	t.Parallel()
	dir := writeFolder(t, map[string]string{"wiki.yaml": "version: 2\n"})
	admin := "--admin " + startFolder(t, map[string]string{"wiki.yaml": "version: 2\n"}).Nodes[0].Self().Admin
	for _, from := range []string{"--policy DIR", admin} {
		show := func(args string) string { return inFolder(dir, "policy show "+from+args) }
		same(t, from, show(""), "0 "+sharedQuota+"weir: this is default.yaml; --namespace prints the others: blog, shop and wiki\n")
		same(t, from+" shop", show(" --namespace shop"), "0 "+shopLimits)
		same(t, from+" default", show(" --namespace default"), "0 "+sharedQuota)
		same(t, from+" mail", show(" --namespace mail"),
			`2 weir: --namespace: unknown namespace "mail"; the policy has only default, blog, shop and wiki`+"\n")
	}
	same(t, "a broken file", find(`^2 weir: DIR/wiki.yaml:1:`, inFolder(dir, "policy show --policy DIR --namespace wiki")),
		"2 weir: DIR/wiki.yaml:1:")
	same(t, "an unavailable namespace", find(`HTTP.*`, inFolder(dir, "policy show --namespace wiki "+admin)),
		"HTTP 503: namespace: this node has no valid file for the namespace wiki; see weir status")
	same(t, "a single file", inFolder(dir, "policy show --policy DIR/default.yaml"), "0 "+sharedQuota)
	same(t, "both sources", inFolder(dir, "policy show --policy DIR "+admin),
		"2 weir: give either --policy for a file, or --admin for the policy of a running node\n")
}

func TestShowAsksTheNodeOfTheEnvironmentOnlyForANamespace(t *testing.T) {
	t.Setenv("WEIR_ADMIN", startFolder(t, nil).Nodes[0].Self().Admin)
	expect(t, exitOK, shopLimits, "", "policy", "show", "--namespace", "shop")
	expect(t, exitOK, string(nodetest.DefaultPolicy(t).Source()), "", "policy", "show")
	t.Setenv("WEIR_POLICY", writeFolder(t, map[string]string{"shop.yaml": "version: 1\n"}))
	expect(t, exitOK, "version: 1\n", "", "policy", "show", "--namespace", "shop")
}

func TestPreviewWarnsIfAliasesWouldDisplaceAnotherNamespace(t *testing.T) {
	t.Parallel()
	copies := func(times int) string { // Each alias copies 1,024 values.
		return "x-text: &text " + strings.Repeat("a", 1023*16) + "\nx-copies: [" + strings.Repeat("*text, ", times) + "]\n"
	}
	c := startFolder(t, map[string]string{"blog.yaml": "version: 1\n" + copies(1000)})
	edited := writeFolder(t, map[string]string{"default.yaml": sharedQuota + copies(600), "shop.yaml": shopLimits + copies(600)})
	said := inFolder(edited, "policy preview --admin "+c.Nodes[0].Self().Admin+" --namespace shop DIR/shop.yaml")
	same(t, "the warning", linesWith(said, "blog.yaml"), "warning: nodes would refuse blog.yaml: "+
		"aliases and merge keys copy 1,024,000 values in this file, "+
		"and 2,252,800 in its folder, which may have 2,097,152; use fewer aliases or smaller anchors, or run a further cluster\n")
}
