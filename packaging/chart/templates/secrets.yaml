{{- if and (eq (include "synod.mode" .) "sqlite") (dig "createSecrets" true (.Values.sqlite | default dict)) }}
{{- $secrets := dict "members" (list "secret") "tokens" (list "token" "readOnlyToken" "migrationToken") }}
{{- /* Prometheus has a Secret of its own, so that it needs no access to the tokens that read tables. */}}
{{- if .Values.monitoring.enabled }}
{{- $_ := set $secrets "metrics" (list "token") }}
{{- end }}
{{- range $suffix, $keys := $secrets }}
{{- $name := print $.Release.Name "-" $suffix }}
{{- if not (lookup "v1" "Secret" $.Release.Namespace $name) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "synod.labels" $ }}
  # A hook is not part of the release. So `helm uninstall` keeps it with the volumes, and `helm rollback` cannot bring
  # back a value that has been rotated.
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
data:
  {{- range $keys }}
  {{ . }}: {{ randAlphaNum 48 | b64enc }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
