package deploy

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// binary is the path at which buildWeir writes weir.
var binary string

var buildWeir = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "-C", "../..", "build", "-buildvcs=false", "-o", binary, "./cmd/node").CombinedOutput()
})

// testdata is the folder of the tests' own files. Like all their paths, it is relative to docs/deploy.
const testdata = "../../tests/deploy/testdata/"

func TestMain(m *testing.M) {
	if err := os.Chdir("../../docs/deploy"); err != nil {
		log.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "weir-deploy")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	binary = filepath.Join(dir, "weir")
	m.Run()
}

// gateway is a real Envoy that asks a real node. Neither Istio nor Envoy Gateway runs: each test translates its
// settings into those of Envoy, as these programs do. Timeouts are long, so that a slow machine changes no result.
type gateway struct {
	*workspace
	node string // the address of the node's API port
	url  string
}

// startNode starts a node with the policy. Envoy follows with startEnvoy.
func startNode(t *testing.T, policy string) *gateway {
	t.Helper()
	if _, err := exec.LookPath("envoy"); err != nil {
		t.Skip(err)
	}
	g := &gateway{workspace: &workspace{t: t, dir: t.TempDir()}}
	if out, err := buildWeir(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	g.node = g.address()
	g.start(binary, "--policy", g.write("policy.yaml", policy), "--in-memory", "--forward-auth",
		"--http", g.node, "--admin", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--rpc", "127.0.0.1:0")
	g.eventually("the node is ready", func() bool { return answersOK("http://" + g.node + "/readyz") })
	return g
}

func answersOK(url string) bool {
	response, err := http.Get(url)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// deadAddress returns an address that refuses connections. Its socket is bound but does not listen, so that no other
// program can take the port.
func (g *gateway) deadAddress() string {
	g.t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { syscall.Close(fd) })
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		g.t.Fatal(err)
	}
	bound, err := syscall.Getsockname(fd)
	if err != nil {
		g.t.Fatal(err)
	}
	return fmt.Sprint("127.0.0.1:", bound.(*syscall.SockaddrInet4).Port)
}

// object is a mapping in the configuration of Envoy.
type object = map[string]any

// envoySettings holds the parts of Envoy's configuration that differ between tests.
type envoySettings struct {
	clientIP string // fields of the connection manager, in YAML
	filter   object // of ext_authz
	service  object // its http_service
	cluster  object
	nodes    []string
}

func newEnvoySettings(nodes ...string) *envoySettings {
	return &envoySettings{clientIP: "use_remote_address: true", filter: object{}, service: object{}, cluster: object{}, nodes: nodes}
}

// startEnvoy starts an Envoy that answers 200 to each request that weir allows.
func (g *gateway) startEnvoy(s *envoySettings) {
	g.t.Helper()
	s.service["server_uri"] = object{"uri": "weir", "cluster": "weir", "timeout": "60s"}
	s.filter["@type"] = "type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz"
	s.filter["http_service"] = s.service
	var endpoints []object
	for _, node := range s.nodes {
		endpoints = append(endpoints, object{"endpoint": object{"address": socket(node)}})
	}
	s.cluster["name"] = "weir"
	s.cluster["connect_timeout"] = "60s"
	s.cluster["load_assignment"] = object{"cluster_name": "weir", "endpoints": []object{{"lb_endpoints": endpoints}}}

	listener := g.address()
	admin := g.address()
	config := fmt.Sprintf(envoyConfig, marshal(g.t, socket(admin)), marshal(g.t, socket(listener)), s.clientIP, marshal(g.t, s.filter), marshal(g.t, s.cluster))
	g.start("envoy", "--config-path", g.write("envoy.yaml", config), "--concurrency", "1", "--disable-hot-restart", "--log-level", "warn")
	g.eventually("Envoy is ready", func() bool { return answersOK("http://" + admin + "/ready") })
	g.url = "http://" + listener
}

const envoyConfig = `
admin: {address: %s}
static_resources:
  listeners:
    - address: %s
      filter_chains:
        - filters:
            - name: http
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: gateway
                %s
                route_config: {virtual_hosts: [{name: api, domains: ["*"], routes: [{match: {prefix: /}, direct_response: {status: 200}}]}]}
                http_filters:
                  - {name: ext_authz, typed_config: %s}
                  - {name: router, typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}}
  clusters: [%s]
`

func socket(address string) object {
	host, port, _ := net.SplitHostPort(address) // the test has made the address
	return object{"socket_address": object{"address": host, "port_value": port}}
}

// get sends a request through the gateway, and returns the status and headers of the answer.
func (g *gateway) get(path string, header http.Header) (int, http.Header) {
	g.t.Helper()
	request, err := http.NewRequest(http.MethodGet, g.url+path, nil)
	if err != nil {
		g.t.Fatal(err)
	}
	request.Header = header
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		g.t.Fatal(err)
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		g.t.Fatal(err)
	}
	return response.StatusCode, response.Header
}

// headerPatterns translates names of headers, which may end with a wildcard.
func headerPatterns(names []string) object {
	var patterns []object
	for _, name := range names {
		kind := "exact"
		if strings.HasSuffix(name, "*") {
			kind = "prefix"
		}
		patterns = append(patterns, object{kind: strings.TrimSuffix(name, "*"), "ignore_case": true})
	}
	return object{"patterns": patterns}
}
