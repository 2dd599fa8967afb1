{{- if .Values.monitoring.enabled }}
{{- $labels := merge (include "synod.labels" . | fromYaml) .Values.monitoring.labels }}
{{- $isEtcd := eq (include "synod.mode" .) "etcd" }}
{{- $files := ternary "monitoring/" "monitoring/sqlite-" $isEtcd }}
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
    {{- if $isEtcd }}
    - port: metrics
    {{- else }}
    - port: client
      authorization:
        credentials: { name: {{ .Release.Name }}-metrics, key: token }
      {{- if (.Values.sqlite).https }}
      scheme: https
      tlsConfig:
        serverName: {{ .Release.Name }}-client
        ca:
          secret: { name: {{ .Release.Name }}-member, key: ca.crt }
      {{- end }}
    {{- end }}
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
  {{- $alerts := .Files.Get (print $files "alerts.yaml")
    | replace `job="synod"` (printf `job="%s/%s",namespace="%s"` .Release.Namespace .Release.Name .Release.Namespace)
    | replace ") < 3\n" (printf ") < %d\n" (int .Values.replicas))
    | replace "24 * 3600" (printf "%d * 3600" (int .Values.backups.intervalHours))
    | replace "runbook_url: " (print "runbook_url: " $runbooks)
    | fromYaml }}
  {{- /* The last group of sqlite-alerts.yaml is about the archive. */}}
  {{- if not (or $isEtcd ((.Values.sqlite).archive).url) }}
  {{- $_ := set $alerts "groups" (initial $alerts.groups) }}
  {{- end }}
  {{- toYaml $alerts | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-dashboard
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ merge (dict "grafana_dashboard" "1") $labels | toJson }}
data:
  {{ ternary "synod" "synod-sqlite" $isEtcd }}.json: {{ .Files.Get (print $files "dashboard.json") | quote }}
{{- end }}
