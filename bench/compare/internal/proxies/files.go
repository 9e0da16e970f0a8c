package proxies

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// hastyEnvoy is envoy.yaml with a short timeout, for comparison. It need not hold.
const hastyEnvoy = "envoy-250ms"

// weirProxy is the command weir proxy, which has flags in place of files.
const weirProxy = "weir-proxy"

const nginxPaths = "access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;"

// edit replaces a text in a proxy's files.
type edit struct{ old, new string }

// proxy says how to run a proxy's files in the current directory.
type proxy struct {
	files   []string
	command []string
	node    string // the line for a node; "" if the file lists three

	always, http2, open, closed []edit
}

func proxyNamed(name string) proxy {
	switch name {
	case weirProxy:
		return proxy{}
	case "nginx":
		return proxy{
			files:   []string{"nginx.conf", "nginx-http.conf", "nginx-server.conf", "nginx-site.conf"},
			command: []string{"nginx", "-p", ".", "-c", "nginx.conf", "-e", "error.log", "-g", "daemon off; user root; pid nginx.pid;"},
			node:    "server 127.0.0.1:8080 max_fails=3 fail_timeout=10s; server 127.0.0.1:8080 backup max_fails=3 fail_timeout=0;\n",
			always:  []edit{{"\nhttp {", "\nhttp { " + nginxPaths}},
			http2:   []edit{{"listen 8000;", "listen 8000 http2;"}},
			open:    uncomment("proxy_intercept_errors", "error_page 502"),
		}
	case "caddy":
		return proxy{
			files:   []string{"Caddyfile", "weir.caddy"},
			command: []string{"env", "XDG_DATA_HOME=.", "XDG_CONFIG_HOME=.", "caddy", "run"},
			node:    "\tto 127.0.0.1:8080\n",
			http2:   []edit{{"\n{\n", "\n{\nservers {\nprotocols h1 h2 h2c\n}\n"}},
			open:    uncomment("header X-Weir-Allowed"),
		}
	case "traefik":
		return proxy{
			files:   []string{"traefik-static.yaml", "traefik.yaml"},
			command: []string{"traefik", "--configFile", "traefik-static.yaml"},
			node:    "          - url: http://127.0.0.1:8080\n",
			always:  []edit{{"docs/proxies/", ""}},
			open:    uncomment("- weir-open"),
		}
	case "envoy-authz":
		p := envoyWith("envoy-ext-authz.yaml")
		p.node = "              - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 8080}}}\n"
		p.open = uncomment("failure_mode_allow")
		return p
	}
	p := envoyWith("envoy.yaml")
	p.closed = []edit{{"failure_mode_deny: false", "failure_mode_deny: true"}}
	if name == hastyEnvoy {
		p.always = []edit{{"timeout: 5s", "timeout: 0.25s"}}
	}
	return p
}

// weirProxyCommand returns the command for a row.
func weirProxyCommand(binary string, row Row) []string {
	whenAway := "closed"
	if row.floods() {
		whenAway = "open"
	}
	command := []string{binary, "proxy", "--listen", proxyAddress, "--to", "http://127.0.0.1:3000", "--trusted-hops", "0"}
	command = append(command, "--when-away", whenAway)
	for i := range row.Nodes {
		command = append(command, "--nodes", nodeAddresses(i).HTTP)
	}
	return command
}

func envoyWith(file string) proxy {
	return proxy{files: []string{file}, command: []string{"envoy", "-c", file, "--disable-hot-restart", "--log-level", "warn"}}
}

func uncomment(lines ...string) (edits []edit) {
	for _, line := range lines {
		edits = append(edits, edit{"# " + line, line})
	}
	return edits
}

// edits returns the changes that a row needs.
func (p proxy) edits(row Row) []edit {
	edits := slices.Clone(p.always)
	if p.node != "" {
		var lines string
		for i := range row.Nodes {
			lines += strings.ReplaceAll(p.node, nodeHost(0), nodeHost(i))
		}
		edits = append(edits, edit{p.node, lines})
	}
	if row.Load.HTTP2 {
		edits = append(edits, p.http2...)
	}
	if row.floods() {
		return append(edits, p.open...)
	}
	return append(edits, p.closed...)
}

// write copies the files for a row from one directory to another.
func (p proxy) write(row Row, from, to string) error { return p.copy(p.edits(row), from, to) }

// copy copies the files with edits, each of which must apply to one of them.
func (p proxy) copy(edits []edit, from, to string) error {
	applied := make([]bool, len(edits))
	for _, name := range p.files {
		content, err := os.ReadFile(filepath.Join(from, name))
		if err != nil {
			return err
		}
		text := string(content)
		for i, e := range edits {
			applied[i] = applied[i] || strings.Contains(text, e.old)
			text = strings.ReplaceAll(text, e.old, e.new)
		}
		if err := os.WriteFile(filepath.Join(to, name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	if i := slices.Index(applied, false); i >= 0 {
		return fmt.Errorf("%s must contain %q", p.files, edits[i].old)
	}
	return nil
}
