package httpfront

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/httpfront/internal/server"
	"weir/ring"
	"weir/tests/kit/foldertest"
)

// wikiFile counts by a header, which only the proxies in one network may send.
func wikiFile(trusted string) string {
	return "version: 1\nforward_auth: {from: [" + trusted + "], params: {org: X-Org}}\nresponse: {headers: always}\n" +
		"buckets: {team: {limit: 2, window: 1h, key: [params.org]}}\nroutes: {'POST /pages': [team]}\n"
}

// startWithFolders starts a node for each folder. Each node announces another policy.
func startWithFolders(w *world, folders ...foldertest.Files) []*node {
	names := []string{"n1", "n2", "n3"}[:len(folders)]
	nodes := w.Together(setup{Rules: "version: 1", ForwardAuth: true, Tokens: namespaceTokens}, names...)
	for i, n := range nodes {
		n.Limiter.SetPolicy(folders[i].Policy(w.T))
	}
	return nodes
}

// askAboutWiki sends a proxy's call for the wiki, and returns the status, the real status of a refusal, and the remaining units.
func askAboutWiki(n *node, method, target, org string) string {
	r := sendRaw(n, method+" /ns/wiki/v1/forward-auth"+target+" HTTP/1.1\r\nHost: weir\r\nAuthorization: Bearer "+decideToken+"\r\n"+
		"X-Forwarded-Method: POST\r\nX-Forwarded-Uri: /pages\r\nX-Forwarded-For: 192.0.2.1\r\nX-Org: "+org+"\r\n\r\n")
	summary := fmt.Sprint(r.Status, " ", r.Header.Get("X-Weir-Status"), " ", r.Header.Get("X-RateLimit-Remaining"))
	return strings.Join(strings.Fields(summary), " ")
}

func TestNodeRelaysAProxysCallToOneMemberThatHasTheFile(t *testing.T) {
	withWiki := applications.With("wiki", wikiFile("0.0.0.0/0"))
	for name, folders := range map[string][]foldertest.Files{
		"one member has it":   {applications, applications, withWiki},
		"two members have it": {applications, withWiki, withWiki},
		"its file is broken":  {applications.With("wiki", foldertest.Broken), withWiki},
	} {
		t.Run(name, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				n := startWithFolders(w, folders...)[0]
				for _, c := range []struct{ proxy, method, target, org, want string }{
					{"nginx", "GET", "?refusal=403", "a", "200 1, 200 0, 403 429 0"},
					{"Traefik", "GET", "?unready=502", "b", "200 1, 200 0, 429 0"},
					{"Envoy", "POST", "/pages?refusal=403", "c", "200 1, 200 0, 429 0"},
					{"a header that is not UTF-8", "GET", "?refusal=403&\xff", "d\r\nAccept-Language: \xff", "200 1, 200 0, 403 429 0"},
				} {
					ask := func() string { return askAboutWiki(n, c.method, c.target, c.org) }
					same(t, c.proxy, ask()+", "+ask()+", "+ask(), c.want)
				}
			})
		})
	}
}

func TestRelayWaitsForAStalledMemberAndAsksNoSecondOne(t *testing.T) {
	for stall, want := range map[time.Duration]string{500 * time.Millisecond: "200", 2 * time.Second: "502"} {
		virtually(t, func(t *testing.T, w *world) {
			withWiki := applications.With("wiki", wikiFile("0.0.0.0/0"))
			nodes := startWithFolders(w, applications, withWiki, withWiki)
			var asked atomic.Int64
			for _, n := range nodes[1:] {
				forwardAuthQuery.Handle(n.Cluster, func(context.Context, server.Copy) (*server.Answer, error) {
					asked.Add(1)
					time.Sleep(stall)
					return &server.Answer{Status: 200}, nil
				})
			}
			same(t, "the answer after "+stall.String(), askAboutWiki(nodes[0], "GET", "?refusal=403", "a"), want)
			time.Sleep(stall)
			same(t, "the members that were asked", asked.Load(), 1)
		})
	}
}

func TestRelayPassesOverASilentMember(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := startWithFolders(w, applications, applications, applications.With("wiki", wikiFile("0.0.0.0/0")))
		w.Net.Isolate("n2")
		time.Sleep(2 * time.Second)
		same(t, "the answer", askAboutWiki(nodes[0], "GET", "?refusal=403", "a"), "200 1")
	})
}

func TestRelayedCallIsTrustedNoMoreThanItsProxy(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := startWithFolders(w, applications, applications.With("wiki", wikiFile("203.0.113.0/24")))[0]
		same(t, "the answer", askAboutWiki(n, "GET", "?refusal=403", "a"), "403 400")
	})
}

func TestRelayedCallLacksTheProxysToken(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := startWithFolders(w, applications, applications)
		forwardAuthQuery.Handle(nodes[1].Cluster, func(_ context.Context, call server.Copy) (*server.Answer, error) {
			same(t, "the headers", fmt.Sprint(call.Headers("X-Org"), call.Headers("Authorization")), "[a] []")
			return &server.Answer{Status: 200}, nil
		})
		same(t, "the answer", askAboutWiki(nodes[0], "GET", "?refusal=403", "a"), "200")
	})
}

// After a 503, nginx and Caddy avoid the node for all their sites.
func TestProxyGets503OnlyIfAMemberTakesNoRelayedCalls(t *testing.T) {
	for name, folder := range map[string]foldertest.Files{"unknown": applications, "broken": applications.With("wiki", foldertest.Broken)} {
		t.Run(name, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				nodes := startWithFolders(w, folder, folder)
				ask := func() string { return askAboutWiki(nodes[0], "GET", "?refusal=403", "a") }
				same(t, "while no member has the file", ask(), "502")
				nodes[1].Cluster.HandleQueries("forward-auth", nil)
				same(t, "beside release 0.23", ask(), "503")
				w.Net.Crash("n2")
				same(t, "beside a dead member", ask(), "502")
				nodes[0].Sees(member("n1", ring.Active), member("n2", ring.Active), member("n3", ring.Joining))
				same(t, "beside a member that does not listen yet", ask(), "502")
			})
		})
	}
}
