{{- $labels := include "synod.labels" . }}
{{- $selector := include "synod.selector" . }}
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
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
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
    - { name: client, port: 2379, targetPort: client }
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
    - ports: [{ port: client }, { port: metrics }]
    - ports: [{ port: peer }]
      from:
        - podSelector:
            matchLabels: {{ $selector }}
