package deploy

import (
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/kustomize/api/resource"
)

// withBackups makes the chart render all its kinds of pods.
const withBackups = "--set=backup.claim=backups"

// podsOf returns every pod that the chart describes, by its purpose.
func podsOf(t *testing.T, objects []*resource.Resource) map[string]core.PodTemplateSpec {
	t.Helper()
	return map[string]core.PodTemplateSpec{
		"node":    find[apps.StatefulSet](t, objects, "StatefulSet", "weir").Spec.Template,
		"check":   find[batch.Job](t, objects, "Job", "weir-check").Spec.Template,
		"backup":  find[batch.CronJob](t, objects, "CronJob", "weir-backup").Spec.JobTemplate.Spec.Template,
		"restore": find[batch.CronJob](t, objects, "CronJob", "weir-restore").Spec.JobTemplate.Spec.Template,
		"test":    find[core.PodTemplateSpec](t, objects, "Pod", "weir-test"),
	}
}

func TestImageKeepsNumericTagAndDigest(t *testing.T) {
	for _, tag := range []string{"20261226", "7", "1.0.0@sha256:" + strings.Repeat("0a", 32)} {
		pods := podsOf(t, templateOf(t, "helm", withBackups, values(t, "image: {tag: "+tag+"}")))
		delete(pods, "test") // has another image
		for name, pod := range pods {
			sameYAML(t, name, pod.Spec.Containers[0].Image, "registry.example/weir:"+tag)
		}
	}
}

func TestCertificateNamesNumericCluster(t *testing.T) {
	objects := template(t, values(t, "tls: {enabled: true}\nenv: {WEIR_CLUSTER: 20261226}"))
	certificate := find[struct{ Spec struct{ URIs []string } }](t, objects, "Certificate", "weir")
	sameYAML(t, "URIs", certificate.Spec.URIs, `["weir:20261226"]`)
	sameYAML(t, "label", decode(t, objects).setting("WEIR_CLUSTER"), `"20261226"`)
}

func TestOmitUserIDsAppliesToAllPods(t *testing.T) {
	const always = "runAsNonRoot: true, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}"
	for text, want := range map[string]string{
		"":                  "{runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, " + always + "}",
		"omitUserIDs: true": "{" + always + "}",
	} {
		for name, pod := range podsOf(t, template(t, withBackups, values(t, text))) {
			sameYAML(t, name, pod.Spec.SecurityContext, want)
		}
	}
}

func TestPodsStayOutOfAmbientMesh(t *testing.T) {
	const label = "istio.io/dataplane-mode"
	for name, pod := range podsOf(t, template(t, withBackups)) {
		sameYAML(t, name, pod.Labels[label], "none")
	}
	sameYAML(t, "Kustomize", render(t, "kubernetes").set.Spec.Template.Labels[label], "none")
	joined := decode(t, template(t, values(t, "podLabels: {"+label+": ambient}")))
	sameYAML(t, "with podLabels", joined.set.Spec.Template.Labels[label], "ambient")
}

func TestAllPodsGetLabelsAndAnnotations(t *testing.T) {
	const inject = "linkerd.io/inject"
	given := values(t, "podLabels: {team: api, sidecar.istio.io/inject: 'true'}\npodAnnotations: {"+inject+": enabled, note: text}")
	for name, pod := range podsOf(t, template(t, withBackups, given)) {
		sameYAML(t, name, []string{pod.Labels["team"], pod.Annotations["note"]}, "[api, text]")
		sidecars := "['true', enabled]"
		if name == "check" { // it calls nobody, and Helm would wait for its sidecar
			sidecars = "['false', disabled]"
		}
		sameYAML(t, name, []string{pod.Labels["sidecar.istio.io/inject"], pod.Annotations[inject]}, sidecars)
	}
}
