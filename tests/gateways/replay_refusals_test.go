package gateways

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// loggingProxy is a proxy that asks a node about each request, and keeps an access log.
type loggingProxy struct {
	kind     string
	logs     [][2]string // edits of the manual's files that write the log to LOG
	balanced [][2]string // edits that trust the address BALANCER
	config   string      // replaces the manual's files: the proxy passes requests on to weir proxy
	hops     int         // behind a balancer
	flags    []string    // of weir replay behind a balancer
	always   []string    // flags of weir replay, with or without a balancer
}

// apacheWith returns the configuration of an Apache that passes requests on to weir proxy, and logs them in a format.
func apacheWith(format string) string {
	return `
LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
LoadModule proxy_module /usr/lib/apache2/modules/mod_proxy.so
LoadModule proxy_http_module /usr/lib/apache2/modules/mod_proxy_http.so
ServerName localhost
Listen HOST:8000
PidFile apache.pid
ErrorLog error.log
ProxyPass / http://WEIR/
CustomLog LOG "` + format + `"
`
}

var trustingTraefik = [][2]string{{"# forwardedHeaders", "forwardedHeaders"}, {"10.0.0.0/8", "BALANCER"}, {"depth: 0", "depth: 1"}}

var loggingProxies = map[string]loggingProxy{
	"nginx": {
		kind: "nginx", hops: 1, logs: [][2]string{{"http { access_log off;", "http { access_log LOG;"}},
		balanced: [][2]string{{"# set_real_ip_from 10.0.0.0/8", "set_real_ip_from BALANCER"}, {"# real_ip_", "real_ip_"}},
	},
	"caddy": {
		kind: "caddy", hops: 2, flags: []string{"--forwarded-for"},
		logs:     [][2]string{{"\troute {", "\tlog {\noutput file LOG\n}\nroute {"}},
		balanced: [][2]string{{"# trusted_proxies 10.0.0.0/8", "trusted_proxies BALANCER"}},
	},
	"traefik": {
		kind: "traefik", hops: 2, balanced: trustingTraefik,
		logs: [][2]string{{"\nproviders:", "\naccessLog: {filePath: LOG}\nproviders:"}},
	},
	"traefik with JSON and headers": {
		kind: "traefik", hops: 2, balanced: trustingTraefik, flags: []string{"--forwarded-for"},
		logs: [][2]string{{"\nproviders:", "\naccessLog: {filePath: LOG, format: json, " +
			"fields: {headers: {defaultMode: keep}}}\nproviders:"}},
	},
	"envoy": {
		kind: "envoy", hops: 2, balanced: [][2]string{{"# xff_num", "xff_num"}},
		logs: [][2]string{{"stat_prefix: api\n", "stat_prefix: api\n                access_log: [{typed_config: " +
			`{"@type": type.googleapis.com/envoy.extensions.access_loggers.file.v3.FileAccessLog, path: "LOG"}}]` + "\n"}},
	},
	"nginx before weir proxy": {kind: "nginx", hops: 2, flags: []string{"--forwarded-for", "--missing-hops=1"}, config: `
events {}
http {
  log_format main '$remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent '
                  '"$http_referer" "$http_user_agent" "$http_x_forwarded_for"';
  access_log LOG main;
  server {
    listen HOST:8000;
    location / { proxy_pass http://WEIR; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for; }
  }
}`},
	"apache before weir proxy": {
		kind: "apache2", hops: 2,
		config: apacheWith(`%h %l %u %t \"%r\" %>s %b \"%{Referer}i\" \"%{User-Agent}i\" \"%{X-Forwarded-For}i\" %Dus`),
		flags:  []string{"--forwarded-for", "--missing-hops=1"},
	},
	"apache with the header first": {
		kind: "apache2", hops: 2, config: apacheWith(`%{X-Forwarded-For}i %h %l %u %t \"%r\" %>s %b`),
		always: []string{"--header-position=first"}, flags: []string{"--forwarded-for", "--missing-hops=1"},
	},
	"apache with the header last": {
		kind: "apache2", hops: 2, config: apacheWith(`%h %{X-Forwarded-For}i %l %u %t \"%r\" %>s %b`),
		always: []string{"--header-position=last"}, flags: []string{"--forwarded-for", "--missing-hops=1"},
	},
	"apache with JSON": {
		kind: "apache2", hops: 2,
		config: apacheWith(`{\"time\":\"%t\", \"ip\":\"%a\", \"xff\":\"%{X-Forwarded-For}i\", \"request\":\"%r\"}`),
		always: []string{"--time-field=time", "--method-field=request", "--path-field=request", "--address-field=ip"},
		flags:  []string{"--address-field=xff", "--missing-hops=1"},
	},
	"haproxy before weir proxy": {kind: "haproxy", hops: 2, flags: []string{"--forwarded-for"}, config: `
global
  log stdout local0
defaults
  timeout client 1m
  timeout connect 1m
  timeout server 1m
listen api
  bind HOST:8000
  mode http
  log global
  option httplog
  option dontlognull
  option forwardfor
  capture request header X-Forwarded-For len 200
  server weir WEIR
`},
}

func TestReplayRefusesWhatTheNodeBehindAProxyHasRefused(t *testing.T) {
	t.Parallel()
	for name, proxy := range loggingProxies {
		for place, isBalanced := range map[string]bool{"alone": false, "behind a balancer": true} {
			t.Run(name+" "+place, func(t *testing.T) {
				t.Parallel()
				repeatsNginx(t, proxy.kind)
				needs(t, proxy.kind)
				compareRefusals(t, proxy, isBalanced)
			})
		}
	}
}

func compareRefusals(t *testing.T, proxy loggingProxy, isBalanced bool) {
	p, log := &proxied{t: t, net: nodetest.NewLoopback(t)}, tempFile(t, "access.log", "")
	if !isBalanced {
		proxy.hops, proxy.balanced, proxy.flags = 1, nil, nil
	}
	rules := tempFile(t, "limits.yaml", fmt.Sprintf("version: 1\nclient_ip: {trusted_hops: %d}\n"+
		"buckets: {login: {limit: 4, window: 100d}}\nroutes: {POST /login: [login], '*': []}", proxy.hops))
	if proxy.config == "" {
		p.startWithForwardAuth(proxy, rules, log)
	} else {
		p.startWithWeirProxy(proxy, rules, log)
	}
	entrance := p.proxy
	if isBalanced {
		entrance = p.startBalancer()
	}

	// Host 20 forges a new address each time, host 21 always that of host 23, and the others none.
	times := func(n, host int) []int { return slices.Repeat([]int{host}, n) }
	visitors := slices.Concat(times(9, 20), times(6, 21), times(5, 22), times(4, 23))
	refused := map[string]int{}
	for i, visitor := range visitors {
		headers := map[int][]string{20: {"X-Forwarded-For", fmt.Sprint("203.0.113.", i)}, 21: {"X-Forwarded-For", p.host(23)}}[visitor]
		if resp, _ := p.ask(p.host(visitor), entrance, "POST", "/login", headers...); resp.StatusCode == http.StatusTooManyRequests {
			refused[p.host(visitor)]++
		}
	}
	same(t, "the node", fmt.Sprint(refused), fmt.Sprint(map[string]int{p.host(20): 5, p.host(21): 2, p.host(22): 1}))

	eventually(t, "all requests are logged", func() bool {
		lines := slices.Collect(strings.Lines(nodetest.ReadFile(t, log)))
		lines = slices.DeleteFunc(lines, func(line string) bool {
			return !strings.Contains(line, "/login") || !strings.HasSuffix(line, "\n")
		})
		return len(lines) >= len(visitors)
	})
	requests, replayed := replayLogins(t, slices.Concat([]string{"--policy", rules, log}, proxy.always, proxy.flags))
	if requests != len(visitors) || !maps.Equal(replayed, refused) {
		t.Errorf("the replay refuses %v of %d requests, and the node %v, in\n%s", replayed, requests, refused, nodetest.ReadFile(t, log))
	}
}

// replayLogins returns the number of logins in a log, and the refusals of each caller.
func replayLogins(t *testing.T, args []string) (requests int, refused map[string]int) {
	out, err := exec.Command(nodetest.Program(t), append([]string{"replay", "--json", "--path", "/login"}, args...)...).CombinedOutput()
	var report struct {
		Requests int
		Refusals struct {
			Top []struct {
				Name     string
				Requests int
			}
		}
	}
	if err != nil || json.Unmarshal(out, &report) != nil {
		t.Fatalf("%v: %s", err, out)
	}
	refused = map[string]int{}
	for _, caller := range report.Refusals.Top {
		refused[caller.Name] = caller.Requests
	}
	return report.Requests, refused
}

func (p *proxied) startWithForwardAuth(proxy loggingProxy, rules, log string) {
	p.node = nodetest.Run(p.t, nil, p.net.Flags(1, "--policy", rules, "--forward-auth")...)
	p.node.AwaitReady()
	kind, fill := proxyKinds()[proxy.kind], strings.NewReplacer("LOG", log, "BALANCER", p.host(4)+"/32")
	if proxy.kind == "envoy" {
		kind.command = func(p *proxied, file string) *exec.Cmd {
			cmd := envoyCommand(p, file)
			cmd.Args = append(cmd.Args, "--file-flush-interval-msec", "50")
			return cmd
		}
	}
	edits := slices.Clone(kind.patient)
	for _, edit := range slices.Concat(proxy.logs, proxy.balanced) {
		edits = append(edits, [2]string{edit[0], fill.Replace(edit[1])})
	}
	p.start(kind, []string{p.host(1)}, edits)
	eventually(p.t, "the proxy reaches the node", func() bool {
		return p.count(1, http.StatusOK, 4, "/", "X-Forwarded-For", "192.0.2.1") == 1
	})
}

func (p *proxied) startWithWeirProxy(proxy loggingProxy, rules, log string) {
	t, weir := p.t, p.net.At(1, 8000)
	p.proxy = p.net.At(2, 8000)
	p.startAPI()
	nodetest.Run(t, nil, "proxy", "--policy", rules, "--in-memory", "--listen", weir, "--admin", p.net.At(1, 8081),
		"--to", "http://"+p.net.At(3, 3000), "--trusted-hops", fmt.Sprint(proxy.hops))
	awaitServer(t, "http://"+weir)
	file := tempFile(t, "proxy.conf", strings.NewReplacer("HOST", p.host(2), "WEIR", weir, "LOG", log).Replace(proxy.config))
	switch proxy.kind {
	case "haproxy": // it logs only to syslog or standard output
		beside(t, exec.Command("sh", "-c", `exec haproxy -db -f "$0" >"$1"`, file, log))
	case "apache2": // -X keeps it in one process, so that no worker outlives the test
		beside(t, exec.Command("apache2", "-X", "-d", t.TempDir(), "-f", file))
	default:
		beside(t, proxyKinds()[proxy.kind].command(p, file))
	}
	awaitServer(t, "http://"+p.proxy)
}

// startBalancer returns the address of a balancer, which appends its peer to X-Forwarded-For, and connects from host 4.
func (p *proxied) startBalancer() string {
	balancer := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: p.proxy})
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(p.host(4))}}
	balancer.Transport = &http.Transport{DisableKeepAlives: true, DialContext: dialer.DialContext}
	server := httptest.NewServer(balancer)
	p.t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}
