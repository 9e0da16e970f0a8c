package gateways

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weir/tests/kit/nodetest"
)

// The policies have the same route and bucket. No unit drains during a test.
var sitePolicies = map[string]string{
	"default": "version: 1\n",
	"shop":    "version: 1\nbuckets: {user: {limit: 3, window: 365d}}\nroutes: {'*': [user]}\n",
	"blog":    "version: 1\nbuckets: {user: {limit: 5, window: 365d}}\nroutes: {'*': [user]}\n",
}

// folderOf returns a folder with default.yaml and the other named policies.
func folderOf(t *testing.T, names ...string) string {
	dir := t.TempDir()
	for _, name := range append(names, "default") {
		putFile(t, filepath.Join(dir, name+".yaml"), sitePolicies[name])
	}
	return dir
}

// forNamespace returns the block "namespace" of a proxy's page, with another name in place of shop.
func forNamespace(t *testing.T, proxy, name string) string {
	return strings.ReplaceAll(nodetest.Block(t, docs+"proxies/"+proxy+".md", "namespace"), "shop", name)
}

// partOf returns the first match of a pattern in a file of docs/proxies.
func partOf(t *testing.T, file, pattern string) string {
	t.Helper()
	part := regexp.MustCompile(pattern).FindString(nodetest.ReadFile(t, docs+"proxies/"+file))
	if part == "" {
		t.Fatalf("%s has no %s", file, pattern)
	}
	return part
}

func indented(text string, spaces int) string {
	return regexp.MustCompile(`(?m)^.`).ReplaceAllString(text, strings.Repeat(" ", spaces)+"$0")
}

// siteEdits returns the edits that add the site NAME.test in the namespace NAME to a proxy's files, as its page says.
func siteEdits(t *testing.T, proxy, name string) [][2]string {
	lines := forNamespace(t, proxy, name)
	optional := regexp.QuoteMeta("# " + forNamespace(t, proxy, "shop")) // the files of nginx and Caddy have the page's line
	switch proxy {
	case "nginx":
		const next = "    # The site has a private address."
		server := partOf(t, "nginx.conf", `(?s)    server \{.*?\n    \}\n`)
		server = replaceFirst(t, server, optional, lines+"server_name "+name+".test;\n")
		return [][2]string{{next, server + next}}
	case "caddy":
		const previous = "import weir.caddy\n"
		site := replaceFirst(t, partOf(t, "Caddyfile", `(?s):8000 \{.*`), optional, lines)
		return [][2]string{{previous, previous + "http://" + name + ".test" + site}}
	case "traefik":
		router := fmt.Sprintf("    %[1]s: {entryPoints: [web], rule: Host(`%[1]s.test`), middlewares: [weir-%[1]s@file], service: api, priority: 99}\n", name)
		return [][2]string{{"  routers:\n", "  routers:\n" + router}, {"\n  services:\n", lines + "\n  services:\n"}}
	}
	others := partOf(t, "envoy-ext-authz.yaml", `(?s)( {24}[^\n]*\n)* {24}path_prefix: .*?quota\}\]\}\n`)
	others = replaceFirst(t, others, "path_prefix: ", "# ")
	lines = regexp.MustCompile(` *# a copy of .*\n`).ReplaceAllLiteralString(indented(lines, 22), indented(others, 6))
	host := fmt.Sprintf("- name: %[1]s\n  domains: [%[1]s.test]\n  routes: [{match: {prefix: /}, route: {cluster: api}}]\n", name)
	return [][2]string{{"virtual_hosts:\n", "virtual_hosts:\n" + indented(host, 20) + lines}}
}

// withSites returns a proxy, not yet started, with a site for each namespace. Any other host name reaches a site without a prefix.
func withSites(t *testing.T, proxy string, names ...string) *proxied {
	kind := proxyKinds()[proxy]
	p := &proxied{t: t, net: nodetest.NewLoopback(t), own: map[string]string{}}
	var edits [][2]string
	for _, name := range names {
		edits = append(edits, siteEdits(t, proxy, name)...)
	}
	if proxy == "traefik" {
		edits = append(edits, [2]string{"middlewares: [weir@file]", "middlewares: []"})
		edits = append(edits, [2]string{"      service: api\n", "      service: api\n      middlewares: [weir@file]\n"})
	}
	for _, file := range kind.files {
		p.own[file] = nodetest.ReadFile(t, docs+"proxies/"+file)
		for _, edit := range edits {
			p.own[file] = strings.Replace(p.own[file], edit[0], edit[1], 1)
		}
	}
	return p
}

// startSites starts such a proxy, which fails open. One of the namespaces must be blog.
func startSites(t *testing.T, proxy string, nodes []string, names ...string) *proxied {
	p, kind := withSites(t, proxy, names...), proxyKinds()[proxy]
	p.start(kind, nodes, slices.Concat(kind.patient, kind.others))
	// Until its first health check, a proxy may fail open.
	eventually(t, "the proxy asks weir", func() bool { return p.count(1, http.StatusTooManyRequests, 19, "/", "Host", "blog.test") == 1 })
	return p
}

func TestEachSiteOfAProxyCountsInItsNamespace(t *testing.T) {
	t.Parallel()
	for proxy := range proxyKinds() {
		t.Run(proxy, func(t *testing.T) {
			t.Parallel()
			repeatsNginx(t, proxy)
			net := nodetest.NewLoopback(t)
			flags := net.Flags(1, "--policy", folderOf(t, "shop", "blog"), "--forward-auth", "--tokens-file", tokensOfTests(t))
			nodetest.Run(t, nil, flags...).AwaitReady()
			p := startSites(t, proxy, []string{net.Host(1)}, "shop", "blog", "typo")
			count := func(times, status int, site, path string, headers ...string) string {
				return fmt.Sprint(p.count(times, status, 20, path, append(headers, "Host", site+".test")...))
			}

			same(t, "allowed in the shop", count(4, http.StatusOK, "shop", "/search"), "3")
			for _, path := range []string{"/ns/blog/search", "/ns/blog/v1/forward-auth/search", "//ns/blog/", "/search?/ns/blog/&namespace=blog"} {
				same(t, "refusals of "+path, count(1, http.StatusTooManyRequests, "shop", path), "1")
			}
			for _, up := range []string{"/..", "/%2e%2e", "%2f.."} {
				path := "/x" + strings.Repeat(up, 5) + "/ns/blog/v1/forward-auth/search"
				same(t, "allowed at "+path, count(1, http.StatusOK, "shop", path), "0")
			}
			for _, name := range []string{
				"X-Forwarded-Uri", "X-Forwarded-Prefix", "X-Forwarded-Host", "X-Original-URI", "X-Envoy-Original-Path", "X-Weir-Namespace",
				"Weir-Prefix", "Accept-Language",
			} {
				same(t, "refusals with "+name, count(1, http.StatusTooManyRequests, "shop", "/search", name, "/ns/blog/"), "1")
			}
			same(t, "allowed in the blog", count(6, http.StatusOK, "blog", "/search"), "5")

			same(t, "an unknown namespace", count(2, http.StatusBadRequest, "typo", "/search"), "2")
			same(t, "a forgotten prefix", count(2, http.StatusBadRequest, "other", "/search"), "2")
			same(t, "a visitor's prefix in its place", count(2, http.StatusBadRequest, "other", "/ns/blog/search"), "2")
		})
	}
}

func TestProxiesPassANodeThatLacksTheNamespace(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 0)
	f.Args = []string{"--forward-timeout", "5s", "--forward-auth", "--tokens-file", tempFile(t, "tokens", adminAndDecide)}
	f.Token = nodetest.AdminToken
	f.Start(1, "--policy", folderOf(t, "blog"))
	f.Start(2, "--policy", folderOf(t, "blog", "shop"))
	f.AwaitAgreement(2, 1, 2)
	hosts := []string{strings.TrimSuffix(f.Net.At(1, 0), ":0"), strings.TrimSuffix(f.Net.At(2, 0), ":0")}
	for proxy := range proxyKinds() {
		t.Run(proxy, func(t *testing.T) {
			repeatsNginx(t, proxy)
			p := startSites(t, proxy, hosts, "shop", "blog")
			for _, c := range []struct{ site, want string }{{"shop", "3"}, {"blog", "5"}} {
				same(t, "allowed in "+c.site, fmt.Sprint(p.count(12, http.StatusOK, 20, "/search", "Host", c.site+".test")), c.want)
			}
		})
	}
}

const adminAndDecide = "admin " + nodetest.AdminToken + "\ndecide " + nodetest.DecideToken + "\n"

// A comment in the files of Traefik and Envoy shows the prefix for a proxy whose sites are all in one namespace.
func TestOnePrefixAppliesToAWholeProxy(t *testing.T) {
	t.Parallel()
	for proxy, before := range map[string]string{"traefik": ":8001", "envoy": "path_prefix: "} {
		t.Run(proxy, func(t *testing.T) {
			t.Parallel()
			repeatsNginx(t, proxy)
			needs(t, proxy)
			kind := proxyKinds()[proxy]
			path := partOf(t, kind.files[len(kind.files)-1], `/ns/shop\S*`)
			p := &proxied{t: t, net: nodetest.NewLoopback(t)}
			nodetest.Run(t, nil, p.net.Flags(1, "--policy", folderOf(t, "shop", "blog"), "--forward-auth")...).AwaitReady()
			p.start(kind, []string{p.host(1)}, slices.Concat(kind.patient, [][2]string{{before + "/v1/forward-auth", before + path}}))
			eventually(t, "the proxy asks weir", func() bool { return p.count(1, http.StatusTooManyRequests, 19, "/") == 1 })
			same(t, "allowed", fmt.Sprint(p.count(6, http.StatusOK, 20, "/ns/blog/search")), "3")
		})
	}
}

// nginx and Caddy avoid a node that answers 503, for all their sites.
func TestBrokenFileLeavesTheOtherSitesOfAProxyTheirLimits(t *testing.T) {
	t.Parallel()
	for proxy := range proxyKinds() {
		t.Run(proxy, func(t *testing.T) {
			t.Parallel()
			repeatsNginx(t, proxy)
			folder := folderOf(t, "blog")
			putFile(t, filepath.Join(folder, "shop.yaml"), "version: 1\nbuckets: {")
			net := nodetest.NewLoopback(t)
			nodetest.Run(t, nil, net.Flags(1, "--policy", folder, "--forward-auth", "--tokens-file", tokensOfTests(t))...).AwaitReady()
			p := startSites(t, proxy, []string{net.Host(1)}, "shop", "blog")

			var visitors sync.WaitGroup
			for range 8 {
				visitors.Go(func() {
					same(t, "allowed in the shop, which fails open", fmt.Sprint(p.count(4, http.StatusOK, 21, "/", "Host", "shop.test")), "4")
				})
			}
			same(t, "allowed in the blog", fmt.Sprint(p.count(40, http.StatusOK, 20, "/", "Host", "blog.test")), "5")
			visitors.Wait()
			same(t, "refused in the blog afterwards", fmt.Sprint(p.count(4, http.StatusTooManyRequests, 20, "/", "Host", "blog.test")), "4")
		})
	}
}

// While policies differ, no node can tell by itself whether another one has a namespace.
func TestSpreadingEditLeavesTheOtherSitesOfAProxyTheirLimits(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 0)
	f.Args = []string{"--forward-timeout", "5s", "--forward-auth", "--tokens-file", tempFile(t, "tokens", adminAndDecide)}
	f.Token = nodetest.AdminToken
	var hosts []string
	for i, own := range []string{"shop", "wiki"} {
		folder := folderOf(t, "blog")
		putFile(t, filepath.Join(folder, own+".yaml"), sitePolicies["shop"])
		putFile(t, filepath.Join(folder, "broken.yaml"), "version: 1\nbuckets: {")
		f.Start(i+1, "--policy", folder)
		hosts = append(hosts, strings.TrimSuffix(f.Net.At(i+1, 0), ":0"))
	}
	f.AwaitAgreement(2, 1, 2)
	for proxy := range proxyKinds() {
		t.Run(proxy, func(t *testing.T) {
			repeatsNginx(t, proxy)
			p := startSites(t, proxy, hosts, "blog", "typo", "broken", "shop", "wiki")
			allowed := func(times int, site string) int { return p.count(times, http.StatusOK, 20, "/", "Host", site+".test") }
			same(t, "allowed in the blog", fmt.Sprint(allowed(6, "blog")), "5")
			for _, c := range []struct{ site, want string }{{"typo", "64"}, {"broken", "64"}, {"shop", "3"}, {"wiki", "3"}} {
				var inSite, inBlog atomic.Int64
				var visitors sync.WaitGroup
				for range 16 { // Caddy's retries would outlast the failures that a single visitor causes.
					visitors.Go(func() {
						for range 4 {
							inSite.Add(int64(allowed(1, c.site)))
							inBlog.Add(int64(allowed(1, "blog")))
						}
					})
				}
				visitors.Wait()
				same(t, "allowed in "+c.site, fmt.Sprint(inSite.Load()), c.want)
				same(t, "allowed in the blog beside "+c.site, fmt.Sprint(inBlog.Load()), "0")
			}
		})
	}
}
