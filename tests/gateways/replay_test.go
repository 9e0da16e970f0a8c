package gateways

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// loggingServers answer every request themselves, and log it in their default format.
var loggingServers = map[string]string{
	"nginx": `events {} http { access_log LOG; server { listen HOST:8000; return 200; } }`,
	"caddy": "{\nadmin off\n}\n:8000 {\nbind HOST\nlog {\noutput file LOG\n}\nrespond 200\n}\n",
	"haproxy": `
global
  log stdout local0
defaults
  timeout client 1m
frontend api
  bind HOST:8000
  mode http
  log global
  option httplog
  option dontlognull
  capture request header User-Agent len 99
  capture request header X-Forwarded-For len 99
  http-request return status 200
`,
	"envoy": `
static_resources:
  listeners:
  - address: {socket_address: {address: HOST, port_value: 8000}}
    filter_chains:
    - filters:
      - name: http
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: api
          use_remote_address: true
          access_log:
          - typed_config: {"@type": type.googleapis.com/envoy.extensions.access_loggers.file.v3.FileAccessLog, path: "LOG"}
          route_config:
            virtual_hosts: [{name: api, domains: ["*"], routes: [{match: {prefix: /}, direct_response: {status: 200}}]}]
          http_filters:
          - {name: router, typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}}`,
}

func TestReplayReadsLogsOfRealServers(t *testing.T) {
	t.Parallel()
	for program, config := range loggingServers {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			needs(t, program)
			p, kind, log := &proxied{t: t, net: nodetest.NewLoopback(t)}, proxyKinds()[program], tempFile(t, "access.log", "")
			if program == "haproxy" { // it logs only to syslog or standard output
				kind.files, kind.command = []string{"haproxy.cfg"}, func(_ *proxied, file string) *exec.Cmd {
					return exec.Command("sh", "-c", `exec haproxy -db -f "$0" >"$1"`, file, log)
				}
			}
			server := kind.command(p, tempFile(t, kind.files[0], strings.NewReplacer("HOST", p.host(2), "LOG", log).Replace(config)))
			if program == "envoy" {
				server.Args = append(server.Args, "--file-flush-interval-msec", "50")
			}
			beside(t, server)
			eventually(t, "the server listens", func() bool {
				conn, err := net.Dial("tcp", p.net.At(2, 8000))
				return err == nil && conn.Close() == nil
			})
			paths := []string{"/orders/1", `/orders/2?q="a"\`, "/orders/%C3%A4", "/api/orders/4", "/other"}
			for _, path := range paths {
				p.ask(p.host(9), p.net.At(2, 8000), "POST", path, "User-Agent", `ä [b] "c" "d\`, "X-Forwarded-For", "203.0.113.1")
			}
			eventually(t, "all requests are logged", func() bool { return strings.Count(nodetest.ReadFile(t, log), "\n") >= len(paths) })

			rules := tempFile(t, "limits.yaml", "version: 1\nbuckets: {orders: {limit: 1, window: 1d}}\nroutes: {'POST /orders/:id': [orders]}")
			out, err := exec.Command(nodetest.Program(t), "replay", "--json", "--policy", rules, log).CombinedOutput()
			client := fmt.Sprintf(`{"name":%q,"requests":3}`, p.host(9))
			for _, want := range []string{`{"requests":5,"refused":3,"skipped":0,`, client, `{"name":"POST /other","requests":1}`} {
				if err != nil || !strings.Contains(string(out), want) {
					t.Errorf("%v; want %s in\n%s\nfor\n%s", err, want, out, nodetest.ReadFile(t, log))
				}
			}
		})
	}
}
