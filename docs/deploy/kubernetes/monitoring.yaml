# For the Prometheus operator. If your Prometheus selects monitors and rules by a label, add it.
#
# The alerts are in docs/alerts.yaml, in the form of Prometheus. Run here:
#
#   { printf '%s\n' 'apiVersion: monitoring.coreos.com/v1' 'kind: PrometheusRule' 'metadata: {name: weir}' 'spec:'
#     sed 's/^/  /' ../../alerts.yaml
#   } | kubectl apply -f -
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: weir
  labels: {app.kubernetes.io/name: weir}
spec:
  jobLabel: app.kubernetes.io/name # the alerts need the job "weir"
  selector:
    matchLabels: {app.kubernetes.io/name: weir}
  podMetricsEndpoints:
    - port: admin
      interval: 15s # the alerts need 30s or less
      relabelings: # the operator's label "endpoint" would rename weir's to exported_endpoint
        - {action: labeldrop, regex: endpoint}
      authorization:
        credentials: {name: weir, key: metrics-token}
