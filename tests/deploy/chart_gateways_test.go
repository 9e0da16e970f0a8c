package deploy

import (
	"encoding/json"
	"strings"
	"testing"

	"sigs.k8s.io/kustomize/api/resource"
)

// specOf returns the spec of an object that the chart creates for a gateway.
func specOf(t *testing.T, objects []*resource.Resource, kind string) map[string]any {
	t.Helper()
	return find[struct{ Spec map[string]any }](t, objects, kind, "weir.shop").Spec
}

// Istio applies a policy of its root namespace in all namespaces, and any other only in its own.
func TestNetworkPolicyAdmitsTheGatewaysThatIstioSelects(t *testing.T) {
	in := func(namespace string) string {
		return "{matchLabels: {kubernetes.io/metadata.name: " + namespace + "}}"
	}
	const everywhere = "{}"
	const classic = "{matchLabels: {istio: ingressgateway}}"
	for _, c := range []struct{ values, namespaces, pods string }{
		{"istio: {enabled: true}", everywhere, classic},
		{"istio: {enabled: true, namespace: edge}", in("edge"), classic},
		{"istio: {enabled: true, namespace: mesh, rootNamespace: mesh}", everywhere, classic},
		{"istio: {enabled: true, rootNamespace: mesh}", in("istio-system"), classic},
		{example(t, "{istio: ingress}"), in("istio-ingress"), "{matchLabels: {istio: ingress}}"},
		{example(t, "k8s.io/gateway-name"), in("gateways"), "{matchLabels: {gateway.networking.k8s.io/gateway-name: public}}"},
	} {
		objects := template(t, values(t, c.values))
		sameYAML(t, c.values, specOf(t, objects, "AuthorizationPolicy")["selector"], c.pods)
		peers := decode(t, objects).network.Spec.Ingress[0].From
		sameYAML(t, c.values, peers[len(peers)-1], "{namespaceSelector: "+c.namespaces+", podSelector: "+c.pods+"}")
	}
}

func TestNotesAndManualGiveTheSameProviderForIstio(t *testing.T) {
	notes := offlineNotes(t, "--set=istio.enabled=true")
	_, provider, _ := strings.Cut(notes, "has this entry:\n\n")
	provider, _, _ = strings.Cut(provider, "\n\n")
	sameYAML(t, "provider", json.RawMessage(canonical(t, provider)), example(t, "envoyExtAuthzHttp"))
	if !strings.Contains(notes, "PILOT_ENABLE_MULTIPLE_CUSTOM_AUTHZ_PROVIDERS=true") {
		t.Errorf("the notes do not warn of a second authorizer:\n%s", notes)
	}
	if strings.Contains(notes, "WARNING") {
		t.Errorf("the notes miss a gateway, although Helm cannot look:\n%s", notes)
	}
}

// offlineNotes returns the notes of an installation in the namespace default that sees no cluster.
func offlineNotes(t *testing.T, flags ...string) string {
	t.Helper()
	out, err := helm(t, append([]string{"install", "weir", "helm", "--namespace=default", "--dry-run=client", "--set=image.tag=1"}, flags...)...)
	if err != nil {
		t.Fatal(err)
	}
	_, notes, _ := strings.Cut(out, "\nNOTES:\n")
	return notes
}

const publicGateway = "--set=envoyGateway.enabled=true,envoyGateway.gateway=public"

func TestEnvoyGatewayGetsRetriesAndOptionalStatus(t *testing.T) {
	const always = `failOpen: false, timeout: 5s, headersToExtAuth: [x-forwarded-for, accept-language], http: {
		path: /v1/forward-auth,
		backendRefs: [{name: weir, namespace: shop, port: 8080}],
		backendSettings: {
			loadBalancer: {type: RoundRobin},
			circuitBreaker: {maxPendingRequests: 100000, maxParallelRequests: 100000, maxParallelRetries: 100000},
			timeout: {tcp: {connectTimeout: 250ms}, http: {connectionIdleTimeout: 60s}},
			retry: {numRetries: 5, retryOn: {triggers: [connect-failure]}, perRetry: {backOff: {baseInterval: 1ms, maxInterval: 5s}}},
			healthCheck: {passive: {consecutive5XxErrors: 2, maxEjectionPercent: 50, baseEjectionTime: 5s}}}}`
	for text, want := range map[string]string{
		"":                                   "{" + always + "}",
		"envoyGateway: {statusOnError: 503}": "{statusOnError: 503, " + always + "}",
	} {
		sameYAML(t, text, specOf(t, template(t, publicGateway, values(t, text)), "SecurityPolicy")["extAuth"], want)
	}
}

func TestNotesSuggestStatusOnError(t *testing.T) {
	for text, want := range map[string]bool{
		"":                                   true,
		"envoyGateway: {statusOnError: 503}": false,
		"envoyGateway: {failOpen: true}":     false,
	} {
		if got := strings.Contains(offlineNotes(t, publicGateway, values(t, text)), "envoyGateway.statusOnError=503"); got != want {
			t.Errorf("%s: the notes suggest it: %t, want %t", text, got, want)
		}
	}
}

func TestManualAdmitsMergedGateways(t *testing.T) {
	peers := decode(t, template(t, publicGateway, values(t, example(t, "owning-gatewayclass")))).network.Spec.Ingress[0].From
	sameYAML(t, "peer", peers[1], `
namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: envoy-gateway-system}}
podSelector: {matchLabels: {gateway.envoyproxy.io/owning-gatewayclass: eg}}`)
}
