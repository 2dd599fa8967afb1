{{/*
`helm upgrade --reuse-values` keeps the previous chart's defaults, so the templates must work without any value that
was added later. They must also work with the previous image.
*/}}

{{/* Which server the pods run: etcd or sqlite. */}}
{{- define "synod.mode" -}}
{{ .Values.mode | default "etcd" }}
{{- end }}

{{/*
Fails if a value that has no effect in this mode differs from its default. It takes a list of the context, and of those
defaults by name.
*/}}
{{- define "synod.refuseValues" -}}
{{- $context := first . }}
{{- range $name, $default := last . }}
{{- $defaults := dict $name $default }}
{{- $given := mergeOverwrite (deepCopy $defaults) (pick $context.Values $name) }}
{{- if ne (toJson $given) (toJson $defaults) }}
{{- fail (printf "%s has no effect with mode=%s: remove it. values.yaml says which values each mode has" $name (include "synod.mode" $context)) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The labels that select the members' pods, as a YAML flow mapping. They are immutable. */}}
{{- define "synod.selector" -}}
{ app.kubernetes.io/name: synod, app.kubernetes.io/instance: {{ .Release.Name | quote }} }
{{- end }}

{{/* The labels of every object. */}}
{{- define "synod.labels" -}}
{{ merge (include "synod.selector" . | fromYaml) (.Values.commonLabels | default dict) | toJson }}
{{- end }}

{{/* The first mapping of a list, with the fields of the second. A field whose value is '' is removed. */}}
{{- define "synod.override" -}}
{{- $result := first . | fromYaml }}
{{- range $field, $value := last . }}
{{- $result = ternary (omit $result $field) (set $result $field $value) (eq (toString $value) "") }}
{{- end }}
{{- toJson $result }}
{{- end }}

{{- define "synod.podSecurity" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
fsGroupChangePolicy: OnRootMismatch
seccompProfile: { type: RuntimeDefault }
{{- end }}

{{- define "synod.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: { drop: [ALL] }
{{- end }}

{{/* The domain of the pods' host names. */}}
{{- define "synod.domain" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The pod settings that the members and the users job share. */}}
{{- define "synod.pod" -}}
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext: {{ include "synod.override" (list (include "synod.podSecurity" .) .Values.podSecurityContext) }}
{{- end }}

{{/* Their container settings. */}}
{{- define "synod.container" -}}
image: {{ required "set image to your build of packaging/Containerfile" .Values.image | quote }}
{{- with .Values.imagePullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext: {{ include "synod.override" (list (include "synod.containerSecurity" .) .Values.securityContext) }}
{{- end }}

{{/* The variables that make `kubectl exec POD -- synod …` work as root, in the mode etcd. */}}
{{- define "synod.rootCertificate" -}}
- { name: SYNOD_CACERT, value: /etc/synod/root/ca.crt }
- { name: SYNOD_CERT, value: /etc/synod/root/tls.crt }
- { name: SYNOD_KEY, value: /etc/synod/root/tls.key }
{{- end }}

{{/* A volume claim's spec, from values with size and className. */}}
{{- define "synod.claim" -}}
# Local disks do not support ReadWriteOncePod. A member locks its directory anyway.
accessModes: [ReadWriteOnce]
resources: { requests: { storage: {{ .size | quote }} } }
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
