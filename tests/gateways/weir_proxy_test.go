package gateways

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// startWeirProxy runs a command of the manual with a policy and before an application, and returns its address.
// Windows last a year, so that no unit returns during the test.
func startWeirProxy(t *testing.T, line, policy, application string) string {
	t.Helper()
	address := nodetest.NewLoopback(t).At(1, 8000)
	runWeirProxy(t, line, policy, application, address)
	return address
}

func runWeirProxy(t *testing.T, line, policy, application, address string) *nodetest.Process {
	t.Helper()
	policy = regexp.MustCompile(`window: \w+`).ReplaceAllString(policy, "window: 365d")
	line = strings.Replace(line, "--policy", "--in-memory --policy", 1) // for those windows
	line = strings.NewReplacer("limits.yaml", tempFile(t, "limits.yaml", policy), "127.0.0.1:3000", application).Replace(line)
	p := nodetest.Run(t, nil, append(strings.Fields(line)[1:], "--listen", address, "--admin", "127.0.0.1:0")...)
	p.AwaitReady()
	return p
}

// startEchoAPI returns the address of an API that repeats each request in its answer.
func startEchoAPI(t *testing.T) string {
	p := &proxied{t: t, net: nodetest.NewLoopback(t)}
	p.startAPI()
	return p.net.At(3, 3000)
}

// blockOf returns the first block of a page that contains the text.
func blockOf(t *testing.T, page, text string) string {
	t.Helper()
	_, blocks := nodetest.ReadPage(t, page)
	at := slices.IndexFunc(blocks, func(b nodetest.CodeBlock) bool { return strings.Contains(b.Text, text) })
	if at < 0 {
		t.Fatalf("%s has no block with %s", page, text)
	}
	return blocks[at].Text
}

const behindOneProxy = "weir proxy --policy limits.yaml --to http://127.0.0.1:3000 --trusted-hops 1"

func TestGettingStartedReachesItsRefusal(t *testing.T) {
	t.Parallel()
	needs(t, "curl")
	const page = docs + "getting-started.md"
	address := startWeirProxy(t, nodetest.Block(t, page, "proxy"), nodetest.Block(t, page, "limits.yaml"), startEchoAPI(t))
	printed := shell(t, t.TempDir(), strings.ReplaceAll(nodetest.Block(t, page, "four-requests"), "127.0.0.1:8000", address))
	same(t, "statuses", strings.TrimSpace(printed), strings.TrimSpace(nodetest.Block(t, page, "statuses")))
}

func TestReadmesProxyAsksTheDemosCluster(t *testing.T) {
	t.Parallel()
	policy := strings.Replace(nodetest.ReadFile(t, "../../examples/limits.yaml"), "30s", "365d", 1)
	cluster := nodetest.Start(t, 1, nodetest.ParsePolicy(t, policy), nil)
	line := strings.Replace(nodetest.Block(t, "../../README.md", "proxy"), "127.0.0.1:8080", cluster.Next(), 1)
	url := "http://" + startWeirProxy(t, line, "", startEchoAPI(t)) + "/resend-code"
	nodetest.Eventually(t, "a request is refused", func() bool {
		status, _ := request(t, "POST", url, "")
		return status == http.StatusTooManyRequests
	})
}

// frontServers have what a proxy needs around the lines of the page, which take the place of LINES.
var frontServers = map[string]struct{ marker, file, command string }{
	"nginx": {
		"location /",
		`events {} http { access_log off; client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;
		uwsgi_temp_path uwsgi; scgi_temp_path scgi; OUTER server { listen FRONT; LINES } }`,
		`nginx -p "$PWD" -e stderr -c "$0" -g "daemon off; master_process off; pid $0.pid;"`,
	},
	"caddy": {
		"reverse_proxy",
		"{\nadmin off\ndefault_bind HOST\n}\nLINES",
		`env XDG_DATA_HOME="$PWD" XDG_CONFIG_HOME="$PWD" caddy run --adapter caddyfile --config "$0"`,
	},
	"haproxy": {
		"backend app",
		"defaults\n  mode http\n  timeout connect 1m\n  timeout client 1m\n  timeout server 1m\n" +
			"frontend site\n  bind FRONT\n  default_backend app\nLINES",
		`haproxy -db -f "$0"`,
	},
}

// startFront starts a proxy with the page's lines. Further pairs replace texts in its file.
func startFront(t *testing.T, program string, pairs ...string) *proxied {
	t.Helper()
	needs(t, program)
	server := frontServers[program]
	p := &proxied{t: t, net: nodetest.NewLoopback(t)}
	p.proxy = p.net.At(2, 8000)
	lines := regexp.MustCompile(`(?m)^(-.*\n|.)`).ReplaceAllString(blockOf(t, docs+"proxy.md", server.marker), "")
	pairs = append(pairs, "FRONT", p.proxy, "HOST", p.host(2), "example.com", ":8000", "OUTER", "")
	file := tempFile(t, "config", strings.NewReplacer(pairs...).Replace(strings.Replace(server.file, "LINES", lines, 1)))
	cmd := exec.Command("sh", "-c", "exec "+server.command, file)
	cmd.Dir = t.TempDir()
	beside(t, cmd)
	eventually(t, "the proxy accepts connections", func() bool {
		conn, err := net.Dial("tcp", p.proxy)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return p
}

// startLogin returns the address of an application that refunds a right password, as the page says.
func startLogin(t *testing.T) string {
	name, value, _ := strings.Cut(strings.TrimSpace(nodetest.Block(t, docs+"proxy.md", "refund")), ": ")
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery == "right" {
			w.Header().Set(name, value)
		}
	}))
	t.Cleanup(app.Close)
	return app.Listener.Addr().String()
}

func policyOfProxyPage(t *testing.T) string { return nodetest.Block(t, docs+"proxy.md", "limits.yaml") }

// logIn returns the statuses of seven logins, each of which forges another address.
func (p *proxied) logIn(host int, password string) string {
	statuses := map[int]int{}
	for i := range 7 {
		resp, _ := p.ask(p.host(host), p.proxy, "POST", "/login?"+password, "X-Forwarded-For", fmt.Sprint("203.0.113.", i))
		statuses[resp.StatusCode]++
	}
	return fmt.Sprint(statuses)
}

func TestExamplesOfWeirProxyCountEachVisitorsWrongPasswords(t *testing.T) {
	t.Parallel()
	for program := range frontServers {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			p := startFront(t, program, "127.0.0.1:8000", startWeirProxy(t, behindOneProxy, policyOfProxyPage(t), startLogin(t)))
			same(t, "right passwords", p.logIn(20, "right"), "map[200:7]")
			same(t, "wrong ones", p.logIn(20, "wrong"), "map[200:5 429:2]")
			same(t, "another visitor's", p.logIn(21, "wrong"), "map[200:5 429:2]")
		})
	}
}

// gunicorn cuts the header SCRIPT_NAME off the path, if it comes from loopback as weir proxy does.
func TestNoHeaderLeadsGunicornToAnExhaustedLogin(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	site := &refundingSite{T: t, Nodes: nodetest.Start(t, 1, nodetest.ParsePolicy(t, "version: 1"), testclock.New())}
	site.Run("testdata/applications", findPython(t), "-B -m gunicorn --bind HOST:3000 script_name:app")
	p := &proxied{t: t, net: nodetest.NewLoopback(t)}
	p.proxy = startWeirProxy(t, strings.Replace(behindOneProxy, "hops 1", "hops 0", 1), policyOfProxyPage(t), site.Address)
	same(t, "wrong passwords", p.logIn(20, "wrong"), "map[401:5 429:2]")
	direct, _ := p.ask("127.0.0.1", site.Address, "POST", "/x/login", "SCRIPT_NAME", "/x")
	same(t, "without the proxy", direct.Status, "401 UNAUTHORIZED")
	proxied, _ := p.ask(p.host(20), p.proxy, "POST", "/x/login", "SCRIPT_NAME", "/x")
	same(t, "through the proxy", proxied.Status, "404 Not Found")
}

// Each site passes its requests to the application directly, and through weir proxy. No visitor must see a difference.
func TestWeirProxyLeavesSitesAsTheyWere(t *testing.T) {
	t.Parallel()
	for _, s := range existingSites {
		kind, isInstalled := proxyKinds()[s.proxy]
		isStatic := s.proxy == "nginx" && !strings.Contains(s.lines, "proxy_pass")
		if !isInstalled || isStatic {
			continue
		}
		t.Run(s.proxy+"/"+s.name, func(t *testing.T) {
			t.Parallel()
			needs(t, kind.program, "openssl")
			repeatsNginx(t, s.proxy)
			places := sitePlacesOf(t, func(w http.ResponseWriter, r *http.Request) {
				r.Header.Del("Connection") // it describes one hop
				siteApplication(w, r)
			})
			weir := runWeirProxy(t, behindOneProxy, sitePolicy, places.Replace("APP"), "127.0.0.1:0")
			ready := regexp.MustCompile(`listen=(127.0.0.1:(\d+)) .* admin=(\S+)`).FindStringSubmatch(weir.Stdout.String())
			before := startSiteAt(t, s, kind, places, "")
			after := startSiteAt(t, s, kind, strings.NewReplacer("DIR", places.Replace("DIR"), "APP", ready[1], "PORT", ready[2]), "")
			for _, v := range []siteVisitor{siteStranger, siteMember, siteOffice} {
				for _, request := range siteRequests {
					same(t, fmt.Sprint(v, request), v.see(t, after, request), v.see(t, before, request))
				}
			}

			block := nodetest.Run(t, nil, "block", "--admin", ready[3], "--ip", siteMember.host, "--for", "1h", "--timeout", "1m")
			same(t, "weir block", fmt.Sprint(block.Wait()), "0")
			const request = "GET /api/uncached"
			same(t, "the blocked member", siteMember.see(t, after, request)[:3], "429")
			same(t, "another visitor", siteOffice.see(t, after, request), siteOffice.see(t, before, request))
		})
	}
}
