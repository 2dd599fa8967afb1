{{- $name := .Release.Name }}
{{- $labels := include "synod.labels" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
  annotations: {{ (.Values.serviceAccount).annotations | default dict | toJson }}
{{- if eq (include "synod.mode" .) "etcd" }}
---
# The pods record here that the cluster was created, so that a pod with an empty volume never creates another.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-bootstrap
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
  # It must last as long as the volumes, which `helm uninstall` keeps too.
  annotations:
    helm.sh/resource-policy: keep
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
rules:
  - { apiGroups: [apps], resources: [statefulsets/scale], resourceNames: [{{ $name }}], verbs: [get] }
  - { apiGroups: [''], resources: [configmaps], resourceNames: [{{ $name }}-bootstrap], verbs: [get, update] }
  - { apiGroups: [''], resources: [configmaps], resourceNames: [{{ $name }}-users], verbs: [get] }
  # A terminating pod checks which others are terminating, also those beyond the replicas.
  - apiGroups: ['']
    resources: [pods]
    resourceNames: [{{ range until (int (max 9 .Values.replicas)) }}{{ $name }}-{{ . }}, {{ end }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }} }
{{- end }}
