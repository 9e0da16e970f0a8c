package deploy

import (
	"testing"

	core "k8s.io/api/core/v1"
)

func TestOnlyTheAPIServiceCanPreferItsZone(t *testing.T) {
	sameYAML(t, "by default", find[core.Service](t, template(t), "Service", "weir").Spec.TrafficDistribution, "null")
	objects := template(t, values(t, "api: {trafficDistribution: PreferSameZone}"))
	for name, want := range map[string]string{"weir": "PreferSameZone", "weir-admin": "null", "weir-nodes": "null"} {
		sameYAML(t, name, find[core.Service](t, objects, "Service", name).Spec.TrafficDistribution, want)
	}
}
