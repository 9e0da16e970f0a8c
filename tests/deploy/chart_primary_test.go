package deploy

import (
	"fmt"
	"slices"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

func TestPrimaryIsTheFirstPodAndThreePodsGetAService(t *testing.T) {
	type certificate struct{ Spec struct{ DNSNames []string } }
	for _, replicas := range []int{0, 2, 5} {
		common := values(t, fmt.Sprintf("{replicas: %d, tls: {enabled: true}}", replicas))
		inRing := template(t, common)
		objects := template(t, common, "--set=primary=true")
		sameYAML(t, "further objects", len(objects)-len(inRing), "3")
		names := find[certificate](t, objects, "Certificate", "weir").Spec.DNSNames
		for _, pod := range []string{"weir-0", "weir-1", "weir-2"} {
			selector := find[core.Service](t, objects, "Service", pod).Spec.Selector
			sameYAML(t, "the selector", selector, "statefulset.kubernetes.io/pod-name: "+pod)
			sameYAML(t, "the certificate covers "+pod, slices.Contains(names, pod+".shop"), "true")
		}
		set := find[apps.StatefulSet](t, objects, "StatefulSet", "weir")
		node := &set.Spec.Template.Spec.Containers[0]
		at := slices.Index(node.Env, core.EnvVar{Name: "WEIR_PRIMARY", Value: "weir-0"})
		if at < 0 {
			t.Fatalf("no primary in %v", node.Env)
		}
		node.Env = slices.Delete(node.Env, at, at+1)
		sameYAML(t, "the rest, with the volumes", set, marshal(t, find[apps.StatefulSet](t, inRing, "StatefulSet", "weir")))
	}
}
