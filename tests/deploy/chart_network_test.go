package deploy

import (
	"testing"

	networking "k8s.io/api/networking/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

const dnsRule = `{ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}, {port: 5353, protocol: TCP}, {port: 5353, protocol: UDP}]}`

// A network policy sees the port of the pod, not of the Service. OpenShift's DNS pods listen at 5353.
func TestNodesReachDNSOfOpenShift(t *testing.T) {
	sameYAML(t, "chart", decode(t, template(t)).network.Spec.Egress[2], dnsRule)
	sameYAML(t, "Kustomize", render(t, "kubernetes").network.Spec.Egress[2], dnsRule)
}

// In a namespace that denies egress by default, a pod connects only if a policy lets it out.
func TestBackupsAndTestMayLeaveTheirPods(t *testing.T) {
	objects := template(t, withBackups, values(t, "networkPolicy: {egress: [{ports: [{port: 4318}]}]}"))
	policy := find[networking.NetworkPolicy](t, objects, "NetworkPolicy", "weir-jobs").Spec
	sameYAML(t, "types", policy.PolicyTypes, "[Egress]")
	sameYAML(t, "egress", policy.Egress, `
- ports: [{port: 8080, protocol: TCP}, {port: 8081, protocol: TCP}]
  to: [{podSelector: {matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/instance: weir, app.kubernetes.io/component: node}}}]
- ports: [{port: 15012, protocol: TCP}]
  to: [{namespaceSelector: {}, podSelector: {matchLabels: {app: istiod}}}]
- `+dnsRule+`
- ports: [{port: 4318}]`)

	selector, err := meta.LabelSelectorAsSelector(&policy.PodSelector)
	if err != nil {
		t.Fatal(err)
	}
	selected := map[string]bool{}
	for name, pod := range podsOf(t, objects) {
		selected[name] = selector.Matches(labels.Set(pod.Labels))
	}
	sameYAML(t, "selected pods", selected, "{backup: true, restore: true, test: true, node: false, check: false}")
}
