{{- $v := .Values }}
{{- $name := include "weir.name" . }}
{{- $nodes := include "weir.nodes" . -}}
# Every bucket is on two nodes, so evict only one at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ $nodes }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{ $nodes }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ $nodes }}
spec:
  replicas: {{ $v.replicas }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel # no node is ready alone, see WEIR_EXPECT. Upgrades still replace one pod after another
  minReadySeconds: 5
  selector:
    matchLabels: {{ $nodes }}
  template:
    metadata:
      labels: {{ include "weir.podLabels" (list . "node" dict) }}
      {{- with $v.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "weir.nodeSpec" . | nindent 6 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: state
        labels: {{ $nodes }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $v.size.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ include "weir.storage" . }}}
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
