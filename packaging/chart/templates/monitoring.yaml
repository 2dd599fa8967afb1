{{- if .Values.monitoring.enabled }}
{{- $labels := merge (include "synod.labels" . | fromYaml) .Values.monitoring.labels }}
{{- $runbooks := "" }}
{{- with .Values.monitoring.runbookBaseUrl }}
{{- $runbooks = print (trimSuffix "/" .) "/" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{ include "synod.selector" . }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        - { action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ toJson $labels }}
spec:
  {{- /* The Prometheus Operator names a PodMonitor's job NAMESPACE/NAME. */}}
  {{- .Files.Get "monitoring/alerts.yaml"
    | replace `job="synod"` (printf `job="%s/%s",namespace="%s"` .Release.Namespace .Release.Name .Release.Namespace)
    | replace ") < 3\n" (printf ") < %d\n" (int .Values.replicas))
    | replace "24 * 3600" (printf "%d * 3600" (int .Values.backups.intervalHours))
    | replace "runbook_url: " (print "runbook_url: " $runbooks)
    | fromYaml | toYaml | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-dashboard
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ merge (dict "grafana_dashboard" "1") $labels | toJson }}
data:
  synod.json: {{ .Files.Get "monitoring/dashboard.json" | quote }}
{{- end }}
