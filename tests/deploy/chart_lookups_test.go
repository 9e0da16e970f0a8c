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

// checkTLSSwitch turns TLS on and off by the steps that the chart's refusal gives. The release a must be running without TLS.
func (k *kubernetes) checkTLSSwitch(install string) {
	const refusal = "nodes with and without TLS cannot call each other"
	const on = "--set tls.enabled=true "
	const stopped = "--set replicas=0 "
	const scheme = "{.spec.replicas} {..readinessProbe..scheme}"
	k.refuses(install+on, refusal)
	k.refuses(install+on+stopped, refusal)

	k.run(`kubectl patch pod/a-weir-0 -p '{"metadata": {"finalizers": ["test.example/slow"]}}'`)
	k.runWithCheck(install + stopped)
	k.refuses(install+on, refusal) // a pod is still stopping
	k.run(`kubectl patch pod/a-weir-0 --type merge -p '{"metadata": {"finalizers": null}}'`)
	k.endPods()
	k.runWithCheck(install + on)
	k.expect("statefulset/a-weir", scheme, "3 HTTPS")

	k.refuses(install, refusal)
	k.runWithCheck(install + on + stopped)
	k.endPods()
	k.runWithCheck(install)
	k.expect("statefulset/a-weir", scheme, "3 HTTP")
}

// endPods removes the pods of the stopped release, as their machines would.
func (k *kubernetes) endPods() {
	k.eventually("the StatefulSet has no pods", func() bool {
		k.run("kubectl delete --force --wait=false --ignore-not-found pod/a-weir-0 pod/a-weir-1 pod/a-weir-2")
		return k.get("statefulset/a-weir", "{.status.replicas} {.status.observedGeneration}") == "0 "+k.get("statefulset/a-weir", "{.metadata.generation}")
	})
}

// checkRollback shows what the manual warns of: Helm renders nothing in a rollback, so the chart cannot refuse it.
func (k *kubernetes) checkRollback(install string) {
	k.runWithCheck(install + "--set replicas=5")
	k.refuses(install, "set replicas to 4 first")
	k.runWithCheck("helm rollback a")
	k.expect("statefulset/a-weir", "{.spec.replicas}", "3")
}
