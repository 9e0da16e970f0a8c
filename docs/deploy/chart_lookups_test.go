package deploy

import "strings"

// checkGatewayWarning checks that the notes warn exactly if Istio would apply the policy to no pod.
func (k *kubernetes) checkGatewayWarning(values string) {
	k.eventually("the namespace has a service account", func() bool { return k.get("-n gateways serviceaccount/default", "{..name}") != "" })
	k.run("kubectl -n gateways run gateway --image=gateway --labels=istio=ingress,tier=edge")
	for settings, want := range map[string]bool{
		"namespace: gateways":                                         true,
		"namespace: gateways, skipGatewayCheck: true":                 false,
		"namespace: gateways, selector: {istio: ingress}":             false,
		"namespace: gateways, selector: {istio: ingress, tier: core}": true,
		"namespace: default, selector: {istio: ingress}":              true,
		"selector: {istio: ingress}":                                  false, // the root namespace covers all others
		"selector: {istio: egress}":                                   true,
	} {
		file := k.write("istio.yaml", "istio: {enabled: true, "+settings+"}")
		notes := k.run("helm install --dry-run=server a" + values + "-f " + file)
		if got := strings.Contains(notes, "WARNING: nothing is limited"); got != want {
			k.t.Errorf("%s: the notes warn: %t, want %t", settings, got, want)
		}
	}
}
