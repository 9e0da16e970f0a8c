package gateways

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// proxyKind is a program with its example configuration.
type proxyKind struct {
	program string
	files   []string // the command gets the first
	command func(p *proxied, file string) *exec.Cmd
	address func(host string, port int) string // as the file writes it
	bind    func(host string) [][2]string      // edits that bind it to one address
	away    []int                              // statuses for clients if no node answers
	oddHost int                                // status for a client without units whose Host weir cannot parse
	others  [][2]string                        // edits that enable the optional lines
	open    [][2]string                        // those of them that fail open
	patient [][2]string                        // edits that lift the timeouts, so that the speed of the machine does not matter
	brisk   [][2]string                        // edits that shorten the wait for a hung node to a second
	unaware [][2]string                        // edits that make an unready node pass the health checks
	node    string                             // the line for a node
	hops    int                                // number of proxies in client_ip with the optional lines

	dropsHeaders bool // of allowed requests
}

func proxyKinds() map[string]proxyKind {
	unaware := [][2]string{{"/readyz", "/healthz"}}
	kinds := map[string]proxyKind{
		"nginx": {
			program: "nginx", files: []string{"nginx.conf", "nginx-http.conf", "nginx-server.conf", "nginx-site.conf"}, address: hostAndPort,
			command: func(p *proxied, file string) *exec.Cmd {
				return exec.Command("nginx", "-p", p.t.TempDir(), "-e", "stderr", "-c", file, "-g", "daemon off; master_process off; pid "+file+".pid;")
			},
			bind: func(host string) [][2]string {
				// Only root may write to the default paths. These are below the directory of -p.
				const paths = "access_log off; client_body_temp_path body; proxy_temp_path proxy; " +
					"fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;"
				return [][2]string{{"listen 8000", "listen " + host + ":8000"}, {"127.0.0.100", privateHost(host)}, {"\nhttp {", "\nhttp { " + paths}}
			},
			away: []int{500}, oddHost: 429,
			hops:    1,
			node:    "server 127.0.0.1:8080 max_fails=3 fail_timeout=10s; server 127.0.0.1:8080 backup max_fails=3 fail_timeout=0;\n",
			brisk:   [][2]string{{"timeout 3s", "timeout 1s"}, {"timeout 4s", "timeout 1500ms"}},
			patient: [][2]string{{"timeout 3s", "timeout 60s"}, {"timeout 4s", "timeout 60s"}},
			others: [][2]string{
				{"# set_real_ip_from 10.0.0.0/8", "set_real_ip_from 127.0.0.0/8"}, {"# real_ip_header", "real_ip_header"}, {"# real_ip_rec", "real_ip_rec"},
				{`# proxy_set_header Authorization "Bearer TOKEN"`, `proxy_set_header Authorization "Bearer ` + nodetest.DecideToken + `"`},
			},
			open: [][2]string{{"# proxy_intercept_errors", "proxy_intercept_errors"}, {"# error_page 502", "error_page 502"}},
		},
		"caddy": {
			program: "caddy", files: []string{"Caddyfile", "weir.caddy"}, address: hostAndPort,
			command: func(p *proxied, file string) *exec.Cmd {
				cmd := exec.Command("caddy", "run", "--config", file)
				data := p.t.TempDir()
				cmd.Env = append(os.Environ(), "XDG_DATA_HOME="+data, "XDG_CONFIG_HOME="+data)
				return cmd
			},
			bind: func(host string) [][2]string {
				return [][2]string{
					{"bind 127.0.0.1", "bind " + host}, {"127.0.0.1:8001", host + ":8001"},
					{":8000 {", ":8000 {\n\tbind " + host}, {"\n{\n", "\n{\n\tadmin off\n"},
				}
			},
			away: []int{502, 503, 504}, oddHost: 429,
			hops:    2,
			node:    "\tto 127.0.0.1:8080\n",
			brisk:   [][2]string{{"timeout 3s", "timeout 1s"}},
			patient: [][2]string{{"timeout 3s", "timeout 60s"}}, unaware: unaware,
			others: [][2]string{
				{"# trusted_proxies 10.0.0.0/8", "trusted_proxies 127.0.0.0/8"},
				{`# header_up Authorization "Bearer TOKEN"`, `header_up Authorization "Bearer ` + nodetest.DecideToken + `"`},
			},
			open: [][2]string{{"# header X-Weir-Allowed", "header X-Weir-Allowed"}},
		},
		"envoy": {
			program: "envoy", files: []string{"envoy-ext-authz.yaml"}, address: envoyAddress, command: envoyCommand,
			bind: func(host string) [][2]string { return [][2]string{{"0.0.0.0", host}} },
			away: []int{503}, oddHost: 400,
			hops:    2,
			node:    "              - endpoint: {address: {socket_address: " + envoyAddress("127.0.0.1", 8080) + "}}\n",
			brisk:   [][2]string{{"max_interval: 3s", "max_interval: 1s"}},
			patient: [][2]string{{"timeout: 5s", "timeout: 60s"}, {": 3s", ": 60s"}, {"0.5s", "60s"}}, unaware: unaware,
			others: [][2]string{
				{"# authorization_", "authorization_"}, {"TOKEN", nodetest.DecideToken},
				{"# xff_num", "xff_num"},
			},
			open: [][2]string{{"# failure_mode_allow", "failure_mode_allow"}},
		},
	}
	kinds["traefik"] = proxyKind{
		program: "traefik", files: []string{"traefik-static.yaml", "traefik.yaml"}, address: hostAndPort,
		command: func(_ *proxied, file string) *exec.Cmd {
			cmd := exec.Command("traefik", "--configFile", file)
			cmd.Dir = filepath.Dir(file)
			return cmd
		},
		bind: func(host string) [][2]string {
			return [][2]string{{":8000", host + ":8000"}, {"127.0.0.1:8001", host + ":8001"}, {"docs/proxies/", ""}}
		},
		away: []int{502, 503, 504}, oddHost: 429, hops: 2, dropsHeaders: true,
		node:    "          - url: http://127.0.0.1:8080\n",
		brisk:   [][2]string{{": 3s", ": 1s"}, {": 4s", ": 1500ms"}, {": 2s", ": 500ms"}},
		patient: [][2]string{{": 3s", ": 60s"}, {": 4s", ": 60s"}, {": 2s", ": 60s"}}, unaware: unaware,
		others: [][2]string{
			{"# forwardedHeaders", "forwardedHeaders"}, {"10.0.0.0/8", "127.0.0.0/8"}, {"depth: 0", "depth: 1"},
			{"# X-Forwarded-Host", "X-Forwarded-Host"}, {`Authorization: ""`, "Authorization: Bearer " + nodetest.DecideToken},
		},
		open: [][2]string{{"# - weir-open", "- weir-open"}},
	}
	if _, err := exec.LookPath("traefik"); err != nil {
		delete(kinds, "traefik") // scripts/tools installs it only with micromamba
	}
	for name, kind := range kinds {
		kind.others = slices.Concat(kind.others, kind.open)
		kinds[name] = kind
	}
	return kinds
}

// privateHost returns the host of nginx's site, in the network of the public one.
func privateHost(public string) string { return public[:strings.LastIndex(public, ".")] + ".100" }

func hostAndPort(host string, port int) string { return fmt.Sprintf("%s:%d", host, port) }

// The tests of proxies leave Traefik out if it is missing. This one puts that into the list of skipped tests.
func TestTraefikIsAmongTheProxies(t *testing.T) {
	needs(t, "traefik")
	same(t, "program", proxyKinds()["traefik"].program, "traefik")
}
