package deploy

import "testing"

const dnsRule = `{ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}, {port: 5353, protocol: TCP}, {port: 5353, protocol: UDP}]}`

// A network policy sees the port of the pod, not of the Service. OpenShift's DNS pods listen at 5353.
func TestNodesReachDNSOfOpenShift(t *testing.T) {
	sameYAML(t, "chart", decode(t, template(t)).network.Spec.Egress[2], dnsRule)
	sameYAML(t, "Kustomize", render(t, "kubernetes").network.Spec.Egress[2], dnsRule)
}
