package deploy

import (
	"slices"
	"testing"

	core "k8s.io/api/core/v1"
)

func TestPodSpecOfManualAddsToNodes(t *testing.T) {
	want := podsOf(t, template(t, withBackups))
	for name, pod := range want {
		pod.Spec.ServiceAccountName = "limits"
		if name == "node" {
			node := &pod.Spec.Containers[0]
			secret := core.LocalObjectReference{Name: "tracing"}
			source := &core.EnvVarSource{SecretKeyRef: &core.SecretKeySelector{LocalObjectReference: secret, Key: "headers"}}
			node.Env = append(node.Env, core.EnvVar{Name: "OTEL_EXPORTER_OTLP_HEADERS", ValueFrom: source})
			node.VolumeMounts = append(node.VolumeMounts, core.VolumeMount{Name: "company-ca", MountPath: "/etc/ssl/company"})
			files := &core.ConfigMapVolumeSource{LocalObjectReference: core.LocalObjectReference{Name: "company-ca"}}
			pod.Spec.Volumes = append(pod.Spec.Volumes, core.Volume{Name: "company-ca", VolumeSource: core.VolumeSource{ConfigMap: files}})
		}
		want[name] = pod
	}
	for name, pod := range podsOf(t, template(t, withBackups, values(t, example(t, "podSpec:")))) {
		sameYAML(t, name, pod, marshal(t, want[name]))
	}
}

func TestPodSpecReplacesWhatItNames(t *testing.T) {
	m := decode(t, template(t, values(t, `
tolerations: [{key: a}]
podSpec:
  automountServiceAccountToken: true
  tolerations: [{key: b}]
  securityContext: {runAsUser: 1000730000, runAsNonRoot: false}
  volumes: [{name: secrets, csi: {driver: vault}}]
  containers:
    - {name: agent, image: agent}
    - name: weir
      env: [{name: WEIR_CLUSTER, valueFrom: {secretKeyRef: {name: s, key: k}}}]
      volumeMounts: [{name: state, mountPath: /tmp, subPath: tmp}]
      livenessProbe: {periodSeconds: 60}`)))
	pod := m.set.Spec.Template.Spec
	sameYAML(t, "a boolean", pod.AutomountServiceAccountToken, "true")
	sameYAML(t, "a list without names", pod.Tolerations, "[{key: b}]")
	sameYAML(t, "a mapping", pod.SecurityContext, `{runAsUser: 1000730000, runAsNonRoot: false, runAsGroup: 65532, fsGroup: 65532,
		fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}`)
	sameYAML(t, "volumes", pod.Volumes, "[{name: policy, configMap: {name: weir}}, {name: secrets, csi: {driver: vault}}]")
	sameYAML(t, "further containers", pod.Containers[1:], "[{name: agent, image: agent, resources: {}}]")
	sameYAML(t, "a probe", m.node().LivenessProbe,
		"{httpGet: {path: /healthz, port: admin, scheme: HTTP}, periodSeconds: 60, timeoutSeconds: 5, failureThreshold: 3}")
	sameYAML(t, "two mounts of a volume", m.node().VolumeMounts[2:],
		"[{name: state, mountPath: /var/lib/weir}, {name: state, mountPath: /tmp, subPath: tmp}]")
	variables := slices.DeleteFunc(m.node().Env, func(v core.EnvVar) bool { return v.Name != "WEIR_CLUSTER" })
	sameYAML(t, "a variable", variables, "[{name: WEIR_CLUSTER, valueFrom: {secretKeyRef: {name: s, key: k}}}]")
}
