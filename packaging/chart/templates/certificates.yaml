{{- $isEtcd := eq (include "synod.mode" .) "etcd" }}
{{- if or $isEtcd (.Values.sqlite).https }}
{{- $name := .Release.Name }}
{{- $labels := include "synod.labels" . }}
{{- $tls := .Values.tls }}
{{- $service := printf "%s-client" $name }}
{{- $qualified := printf "%s.%s" $service .Release.Namespace }}
{{- $hosts := list (print "*." (include "synod.domain" .)) $service $qualified (print $qualified ".svc") }}
{{- $hosts = concat $hosts (list (print $qualified ".svc.cluster.local") "localhost") }}
{{- $ips := list "127.0.0.1" }}
{{- range $tls.extraHosts }}
{{- if regexMatch `^(\d+(\.\d+){3}|.*:.*:.*)$` . }}
{{- $ips = append $ips . }}
{{- else }}
{{- $hosts = append $hosts . }}
{{- end }}
{{- end }}
{{- $wanted := dict "member" (dict "cn" (print "member." $name) "hosts" $hosts "ips" $ips) }}
{{- if hasKey .Values.users "root" }}
{{- fail "users.root: root always exists and has all permissions, so remove it" }}
{{- end }}
{{- range ternary (append (keys .Values.users) "root") list $isEtcd }}
{{- $_ := set $wanted (print "user-" .) (dict "cn" . "hosts" list "ips" list) }}
{{- end }}

{{- if $tls.issuerRef }}
{{- $_ := required "tls.issuerRef: set name to the name of a cert-manager issuer" $tls.issuerRef.name }}
{{- if or $tls.caCert $tls.caKey }}
{{- fail "tls: set either issuerRef, or caCert and caKey" }}
{{- end }}
{{- $days := min $tls.days ($tls.issuerDays | default 30) }}
{{- range $suffix, $one := $wanted }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ $suffix }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
spec:
  secretName: {{ $name }}-{{ $suffix }}
  issuerRef: {{ toJson $tls.issuerRef }}
  duration: {{ mul $days 24 }}h
  # After a third of the duration, which is before the alert SynodCertificateExpiring fires.
  renewBefore: {{ mul $days 16 }}h
  commonName: {{ quote $one.cn }}
  {{- if $one.hosts }}
  dnsNames: {{ toJson $one.hosts }}
  ipAddresses: {{ toJson $one.ips }}
  {{- end }}
  usages: [digital signature, key encipherment, client auth{{ if $one.hosts }}, server auth{{ end }}]
{{- end }}

{{- else }}
{{- $ca := dict }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace (print $name "-ca")).data }}
{{- if or $tls.caCert $tls.caKey }}
{{- $cert := required "tls.caKey needs tls.caCert" $tls.caCert }}
{{- $ca = buildCustomCert (b64enc $cert) (required "tls.caCert needs tls.caKey" $tls.caKey | b64enc) }}
{{- else if $stored }}
{{- $ca = buildCustomCert (index $stored "tls.crt") (index $stored "tls.key") }}
{{- else }}
{{- $ca = genCA (print "ca." $name) 7300 }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-ca
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
  # It lasts as long as the volumes, so that the clients' certificates still work after a reinstallation.
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- range $suffix, $one := $wanted }}
{{- $pair := genSignedCert $one.cn $one.ips $one.hosts (int $tls.days) $ca }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-{{ $suffix }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
type: kubernetes.io/tls
data:
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $pair.Cert }}
  tls.key: {{ b64enc $pair.Key }}
{{- end }}
{{- end }}
{{- end }}
