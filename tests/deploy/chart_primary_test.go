package deploy

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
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

func TestCertificateCoversTheServicesOfPodsWithoutAPrimary(t *testing.T) {
	type certificate struct{ Spec struct{ DNSNames []string } }
	names := func(primary string) []string {
		return find[certificate](t, template(t, "--set=tls.enabled=true,primary="+primary), "Certificate", "weir").Spec.DNSNames
	}
	sameYAML(t, "the names", names("false"), marshal(t, names("true")))
}

func TestServicesOfPodsOutlastThePrimary(t *testing.T) {
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip(err)
	}
	here, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	k := startKubernetes(t)
	k.run("kubectl create namespace weir")
	install := "helm upgrade --install weir " + here + "/helm/ --no-hooks --set image.repository=weir,image.tag=1,existingSecret=mine" +
		" --set-file policy=" + here + "/kubernetes/policy.yaml"
	const services = "service/weir-0 service/weir-1 service/weir-2"
	uids := func() string { return k.run("kubectl get --ignore-not-found -o jsonpath={..uid} " + services) }

	k.run(install)
	sameYAML(t, "Services without a primary", uids(), `""`)

	k.run(install + " --set primary=true")
	created := uids()
	sameYAML(t, "Services with a primary", len(strings.Fields(created)), "3")
	for _, command := range []string{
		install,
		"helm rollback weir 2 --no-hooks",
		"helm rollback weir 1 --no-hooks",
		install + " --set primary=true",
		"helm uninstall weir",
		install,
	} {
		k.run(command)
		if got := uids(); got != created {
			t.Fatalf("after %s, the Services are %q, want %q", command, got, created)
		}
	}
	k.run("kubectl delete " + services)
	k.run(install)
	sameYAML(t, "Services after their deletion", uids(), `""`)
}
