{{- if and (eq (include "synod.mode" .) "sqlite") (dig "createSecrets" true (.Values.sqlite | default dict)) }}
{{- range $suffix, $keys := dict "members" (list "secret") "tokens" (list "token" "readOnlyToken" "migrationToken") }}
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
