{{- $labels := include "synod.labels" . }}
{{- $selector := include "synod.selector" . }}
{{- $isEtcd := eq (include "synod.mode" .) "etcd" }}
{{- $clientPort := ternary 2379 8080 $isEtcd }}
# The pods' host names. Members must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $selector }}
  ports:
    - { name: client, port: {{ $clientPort }} }
    - { name: peer, port: {{ ternary 2380 7001 $isEtcd }} }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-client
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
  annotations: {{ (.Values.service).annotations | default dict | toJson }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  selector: {{ $selector }}
  ports:
    - { name: client, port: {{ $clientPort }}, targetPort: client }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
spec:
  podSelector:
    matchLabels: {{ $selector }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: client }{{ if $isEtcd }}, { port: metrics }{{ end }}]
    - ports: [{ port: peer }{{ if not $isEtcd }}, { port: admin }{{ end }}]
      from:
        - podSelector:
            matchLabels: {{ $selector }}
