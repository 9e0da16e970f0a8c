package deploy

import (
	"testing"

	"k8s.io/apimachinery/pkg/util/yaml"
)

// istioSettings translates the provider of the manual.
func istioSettings(t *testing.T, node string) *envoySettings {
	t.Helper()
	var providers []struct {
		EnvoyExtAuthzHTTP struct {
			PathPrefix                   string
			IncludeRequestHeadersInCheck []string
			HeadersToDownstreamOnAllow   []string
		}
	}
	if err := yaml.Unmarshal([]byte(example(t, "envoyExtAuthzHttp")), &providers); err != nil {
		t.Fatal(err)
	}
	provider := providers[0].EnvoyExtAuthzHTTP
	s := newEnvoySettings(node)
	s.filter["allowed_headers"] = headerPatterns(provider.IncludeRequestHeadersInCheck)
	s.service["path_prefix"] = provider.PathPrefix
	s.service["authorization_response"] = object{"allowed_client_headers_on_success": headerPatterns(provider.HeadersToDownstreamOnAllow)}
	return s
}

func TestIstioPassesOnQuotaHeaders(t *testing.T) {
	g := startNode(t, `
version: 1
buckets:
  quota: {limit: 4, rolling: 24h}
routes:
  "*": [quota]
response:
  headers: {X-Quota-Used: "{quota.percent}%"}`)
	g.startEnvoy(istioSettings(t, g.node))
	status, header := g.get("/orders", nil)
	sameYAML(t, "answer", []any{status, header.Get("X-Quota-Used")}, `[200, "25%"]`)
}

func TestLimitThatProvesTheGatewayAsks(t *testing.T) {
	g := startNode(t, "version: 1\n"+example(t, "weir-probe"))
	g.startEnvoy(istioSettings(t, g.node))
	first, _ := g.get("/weir-probe", nil)
	second, _ := g.get("/weir-probe", nil)
	sameYAML(t, "statuses", []int{first, second}, "[200, 429]")
}
