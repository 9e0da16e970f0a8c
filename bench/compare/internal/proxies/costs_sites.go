package proxies

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"weir/bench/compare/internal/process"
)

// All sites fail closed, so that a request without a decision ends the comparison.

func (c *Costs) startWeirProxy(s *site, api string) error {
	s.name = "`weir proxy`"
	s.limiter = c.Nodes
	if err := s.chooseAddress(); err != nil {
		return err
	}
	flags := []string{"--listen", s.address, "--to", "http://" + api, "--trusted-hops", "1", "--when-away", "closed"}
	return s.run(c.Directory, append([]string{c.Weir, "proxy", "--nodes", strings.Join(c.Nodes.Hosts, ",")}, flags...))
}

const traefikWithRedis = `http:
  routers:
    api: {rule: "PathPrefix(` + "`/`" + `)", middlewares: [limit], service: api}
  middlewares:
    limit:
      rateLimit:
        average: %[1]d
        burst: %[1]d
        period: 8760h
        sourceCriterion: {ipStrategy: {depth: 1}}
        redis: {endpoints: ["%[2]s"]}
  services:
    api: {loadBalancer: {servers: [{url: "http://%[3]s"}]}}
`

func (c *Costs) startTraefik(s *site, api string) error {
	s.name = "Traefik's limiter, on Redis with a replica"
	s.limiter = c.Redis
	if err := s.chooseAddress(); err != nil {
		return err
	}
	return s.runWith(c.Directory, "routes.yaml", fmt.Sprintf(traefikWithRedis, visitorLimit, c.Redis.Hosts[0], api), []string{
		"traefik", "--providers.file.filename=routes.yaml", "--global.checkNewVersion=false",
		"--entryPoints.web.address=" + s.address, "--entryPoints.web.forwardedHeaders.trustedIPs=127.0.0.1",
	})
}

// nginxBefore has the lines of the site in nginx.conf.
const nginxBefore = `worker_processes auto;
events { multi_accept on; }
http {
    %s
    upstream app { server %s; keepalive 64; }
    server {
        listen %s;
        set_real_ip_from 127.0.0.1;
        real_ip_header X-Forwarded-For;
        location / {
            proxy_pass http://app;
            proxy_http_version 1.1;
            proxy_set_header Upgrade $http_upgrade;
            proxy_set_header Connection $http_connection;
            proxy_set_header Host $http_host;
            proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
        }
    }
}
`

func (c *Costs) startNginxWithWeirProxy(s *site, api string) error {
	if err := c.startWeirProxy(s, api); err != nil {
		return err
	}
	s.name = "nginx before `weir proxy`"
	upstream := s.address
	if err := s.chooseAddress(); err != nil {
		return err
	}
	return s.runWith(c.Directory, "nginx.conf", fmt.Sprintf(nginxBefore, nginxPaths, upstream, s.address), proxyNamed("nginx").command)
}

func (c *Costs) startForwardAuth(s *site, api string) error {
	s.name = "nginx with forward auth"
	s.limiter = c.Nodes
	if err := s.chooseAddress(); err != nil {
		return err
	}
	directory, err := os.MkdirTemp(c.Directory, "")
	if err != nil {
		return err
	}
	nginx := proxyNamed("nginx")
	if err := nginx.copy(forwardAuthEdits(nginx, s.address, api, c.Nodes.Hosts), c.Files, directory); err != nil {
		return err
	}
	return s.run(directory, nginx.command)
}

// forwardAuthEdits moves the shipped files to these addresses. They keep connections to the API, as the other sites do.
func forwardAuthEdits(nginx proxy, address, api string, nodes []string) []edit {
	_, port, _ := strings.Cut(address, ":")
	var lines string
	for _, node := range nodes {
		lines += strings.ReplaceAll(nginx.node, "127.0.0.1:8080", node)
	}
	return append(nginx.always,
		edit{"listen 8000", "listen " + address},
		edit{"upstream site_8000", "upstream app { server " + api + "; keepalive 64; } upstream site_" + port},
		edit{"127.0.0.100:8000", "127.0.0.100:" + port},
		edit{"http://127.0.0.1:3000", "http://app"},
		edit{"# set_real_ip_from 10.0.0.0/8", "set_real_ip_from 127.0.0.1"},
		edit{"# real_ip_header", "real_ip_header"},
		edit{nginx.node, lines},
	)
}

func (s *site) chooseAddress() error {
	free, err := process.FreeAddresses(1)
	if err == nil {
		s.address = free[0].HTTP
	}
	return err
}

// runWith runs a command in a new directory with one file.
func (s *site) runWith(parent, name, text string, command []string) error {
	directory, err := os.MkdirTemp(parent, "")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(directory, name), []byte(text), 0o600); err != nil {
		return err
	}
	return s.run(directory, command)
}

func (s *site) run(directory string, command []string) error {
	p, err := process.Start(s.name, "", "env", append([]string{"-C", directory}, command...)...)
	if err == nil {
		s.processes = append(s.processes, p)
	}
	return err
}
