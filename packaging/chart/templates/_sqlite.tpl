{{/* The parts of the StatefulSet that are particular to the mode sqlite. _etcd.tpl has the same ones. */}}

{{/* A template cannot read values.yaml, so these repeat its defaults for `synod.refuseValues`. */}}
{{- define "synod.sqlite.defaults" -}}
{ archive: { url: '', keep: 7d }, create: '', https: false, insecure: false, createSecrets: true, maintenance: false }
{{- end }}

{{- define "synod.etcd.defaults" -}}
users: {}
tls: { days: 1825, extraHosts: [], caCert: '', caKey: '', issuerRef: {}, issuerDays: 30 }
backups: { enabled: true, size: 20Gi, className: '', intervalHours: 24, keep: 7, command: '' }
compactionRetention: 1h
terminationGracePeriodSeconds: 86400
{{- end }}

{{- define "synod.sqlite.scheme" -}}
{{ if (.Values.sqlite).https }}https{{ else }}http{{ end }}
{{- end }}

{{/* Fails if the values are wrong, or if the upgrade is unsafe. */}}
{{- define "synod.sqlite.check" -}}
{{- $sqlite := .Values.sqlite | default dict }}
{{- $unused := include "synod.etcd.defaults" . | fromYaml }}
{{- if $sqlite.https }}
{{- $unused = omit $unused "tls" }}
{{- end }}
{{- include "synod.refuseValues" (list . $unused) }}

{{- $serviceType := (.Values.service).type | default "ClusterIP" }}
{{- if not (or (eq $serviceType "ClusterIP") $sqlite.https $sqlite.insecure) }}
{{- fail (printf "service.type is %s, so tokens and data would leave the cluster in plain text: set sqlite.https=true, or sqlite.insecure=true if a load balancer provides TLS" $serviceType) }}
{{- end }}
{{- if eq (toJson .Values.acceptRevertedMajority) "true" }}
{{- fail "acceptRevertedMajority needs a name with mode=sqlite: use --set-string acceptRevertedMajority=2027-01-01" }}
{{- end }}

{{- $replicas := int .Values.replicas }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if and $installed $replicas }}
{{- $pods := int $installed.spec.replicas }}
{{- $ready := int $installed.status.readyReplicas }}

{{- /* A member whose pod is gone still counts toward the quorum. */}}
{{- if lt $replicas $pods }}
{{- fail (printf "replicas is %d, but there are %d pods, and fewer pods remove no member. Remove them one at a time, as docs/operate/kubernetes-sqlite.md describes, and set replicas last" $replicas $pods) }}
{{- end }}

{{- /* A rolling update stops the last pod even while another one is down. */}}
{{- $hasNoSpare := and (lt $ready $pods) (le $ready (int (add1 (div $pods 2)))) }}
{{- $wasInMaintenance := hasKey (first $installed.spec.template.spec.containers) "command" }}
{{- $isIntended := or .Values.upgradeWithoutQuorum $sqlite.maintenance $wasInMaintenance (and (not $ready) .Values.acceptRevertedMajority) }}
{{- if and $hasNoSpare (not $isIntended) }}
{{- fail (printf "only %d of %d pods are ready, and this upgrade may stop one that the quorum depends on. Repair the others first, or run `helm rollback`. To accept an outage, set upgradeWithoutQuorum=true" $ready $pods) }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The date on which pods with empty volumes may begin a new database. Only an installation may choose it. `helm template`
and Argo CD call every rendering an installation, but they see no cluster, so even the lookup of a list returns nothing.
*/}}
{{- define "synod.sqlite.create" -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if (.Values.sqlite).create }}
{{- .Values.sqlite.create }}
{{- else if $installed }}
{{- range (first $installed.spec.template.spec.containers).env }}
{{- if eq .name "SYNOD_CREATE" }}{{ .value }}{{ break }}{{ end }}
{{- end }}
{{- else if and .Release.IsInstall (lookup "apps/v1" "StatefulSet" .Release.Namespace "") }}
{{- dateInZone "2006-01-02" now "UTC" }}
{{- end }}
{{- end }}

{{/* The container's variables. The commands of `kubectl exec` read them too. */}}
{{- define "synod.sqlite.env" -}}
{{- $name := .Release.Name }}
{{- $members := list }}
{{- $endpoints := list }}
{{- range until (int .Values.replicas) }}
{{- $host := printf "%s-%d.%s" $name . (include "synod.domain" $) }}
{{- $members = append $members (printf "%s-%d=%s:7001" $name . $host) }}
{{- $endpoints = append $endpoints (print $host ":7011") }}
{{- end -}}
- { name: SYNOD_NODE, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
- { name: SYNOD_MEMBERS, value: {{ join "," $members | quote }} }
- { name: SYNOD_ENDPOINTS, value: {{ join "," $endpoints | quote }} }
- { name: SYNOD_DATA, value: /var/lib/synod/data }
{{- with include "synod.sqlite.create" . }}
- { name: SYNOD_CREATE, value: {{ quote . }} }
{{- end }}
# The root file system is read-only, and a temporary file may be as large as the database.
- { name: TMPDIR, value: /var/lib/synod }
- { name: SYNOD_SECRET, valueFrom: { secretKeyRef: { name: {{ $name }}-members, key: secret } } }
- { name: SYNOD_HTTP_TOKEN, valueFrom: { secretKeyRef: { name: {{ $name }}-tokens, key: token } } }
- { name: SYNOD_HTTP_READ_ONLY_TOKEN, valueFrom: { secretKeyRef: { name: {{ $name }}-tokens, key: readOnlyToken } } }
- { name: SYNOD_HTTP_MIGRATION_TOKEN, valueFrom: { secretKeyRef: { name: {{ $name }}-tokens, key: migrationToken } } }
{{- if .Values.monitoring.enabled }}
- { name: SYNOD_HTTP_METRICS_TOKEN, valueFrom: { secretKeyRef: { name: {{ $name }}-metrics, key: token } } }
{{- end }}
{{- end }}

{{- define "synod.sqlite.args" -}}
- replicate
- serve
- --listen=0.0.0.0:7001
- --clients-listen=0.0.0.0:7011
- --clients-advertise=$(SYNOD_NODE).{{ include "synod.domain" . }}:7011
- --http-listen=0.0.0.0:8080
{{- if (.Values.sqlite).https }}
- --http-cert=/etc/synod/member/tls.crt
- --http-key=/etc/synod/member/tls.key
{{- else }}
- --http-insecure
{{- end }}
{{- $archive := (.Values.sqlite).archive | default dict }}
{{- if $archive.url }}
# Kubernetes expands $(NAME) and $$ in arguments.
- {{ print "--archive=" (replace "$" "$$" $archive.url) | quote }}
- {{ print "--archive-keep=" ($archive.keep | default "7d") | quote }}
{{- end }}
{{- end }}

{{/* The container's ports and probes. */}}
{{- define "synod.sqlite.portsAndProbes" -}}
{{- $scheme := include "synod.sqlite.scheme" . | upper -}}
ports:
  - { name: client, containerPort: 8080 }
  - { name: peer, containerPort: 7001 }
  - { name: admin, containerPort: 7011 }
{{- if not (.Values.sqlite).maintenance }}
# A member responds here once it listens, also while it recovers its database, restores the archive or waits for a quorum.
# Not /health, which would end a member that waits for its peers.
startupProbe:
  httpGet: { path: /livez, port: client, scheme: {{ $scheme }} }
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 1800
livenessProbe:
  httpGet: { path: /livez, port: client, scheme: {{ $scheme }} }
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 12
{{- end }}
readinessProbe:
  httpGet: { path: /health, port: client, scheme: {{ $scheme }} }
  periodSeconds: 2
  timeoutSeconds: 5
{{- end }}

{{/* The container's mounts, besides the data volume. */}}
{{- define "synod.sqlite.mounts" -}}
{{- if (.Values.sqlite).https -}}
- { name: member, mountPath: /etc/synod/member }
{{- end }}
{{- end }}

{{/* The pod's volumes, besides its claim. */}}
{{- define "synod.sqlite.volumes" -}}
{{- if (.Values.sqlite).https -}}
- { name: member, secret: { secretName: {{ .Release.Name }}-member, defaultMode: 0440 } }
{{- end }}
{{- end }}
