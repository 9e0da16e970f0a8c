package deploy

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/yaml"
)

// floodFilters returns the first two HTTP filters of a file in docs/proxies.
func floodFilters(t *testing.T, file string) []any {
	t.Helper()
	var value any = readValues(t, "../proxies/"+file)
	for _, field := range []string{"static_resources", "listeners", "filter_chains", "filters", "typed_config", "http_filters"} {
		if list, ok := value.([]any); ok {
			value = list[0]
		}
		value = value.(object)[field]
	}
	return value.([]any)[:2]
}

// tests/gateways tries the bounds of envoy-ext-authz.yaml.
func TestEnvoyAndIstioHaveTheSameFloodFilters(t *testing.T) {
	want := marshal(t, floodFilters(t, "envoy-ext-authz.yaml"))
	sameYAML(t, "envoy.yaml", floodFilters(t, "envoy.yaml"), want)

	var istio struct {
		Spec struct {
			ConfigPatches []struct{ Patch struct{ Value any } }
		}
	}
	if err := yaml.Unmarshal(readFile(t, "../proxies/istio-flood.yaml"), &istio); err != nil {
		t.Fatal(err)
	}
	var filters []any
	for _, p := range slices.Backward(istio.Spec.ConfigPatches) {
		filters = append(filters, p.Patch.Value)
	}
	sameYAML(t, "istio-flood.yaml", filters, want)
}
