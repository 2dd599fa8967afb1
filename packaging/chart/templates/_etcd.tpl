{{/* The parts of the StatefulSet that are particular to the mode etcd. _sqlite.tpl has the same ones. */}}

{{/* Fails if the values are wrong. */}}
{{- define "synod.etcd.check" -}}
{{- include "synod.refuseValues" (list . (dict "sqlite" (include "synod.sqlite.defaults" . | fromYaml))) }}
{{- end }}

{{/* The container's variables. */}}
{{- define "synod.etcd.env" -}}
{{- $name := .Release.Name }}
{{- $domain := include "synod.domain" . -}}
{{ include "synod.rootCertificate" . }}
# `synod kubernetes restore` reads these as well.
- { name: SYNOD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
- { name: SYNOD_DATA_DIR, value: /var/lib/synod/data }
- { name: SYNOD_API_SERVER, value: 'https://kubernetes.default.svc' }
- { name: SYNOD_SERVICE_ACCOUNT_DIR, value: /var/run/secrets/kubernetes.io/serviceaccount }
- { name: SYNOD_POD_PEER_URL, value: 'https://{{ $name }}-{n}.{{ $domain }}:2380' }
- { name: SYNOD_POD_CLIENT_URL, value: 'https://{{ $name }}-{n}.{{ $domain }}:2379' }
{{- if .Values.backups.enabled }}
# The commands of `kubectl exec` read these too, and refuse a backup command without a directory.
- { name: SYNOD_BACKUP_DIR, value: /backups }
{{- with .Values.backups.command }}
# It may contain credentials, and every user of the node can see a process's arguments. Kubernetes expands $(NAME) and $$.
- { name: SYNOD_BACKUP_COMMAND, value: {{ replace "$" "$$" . | quote }} }
{{- end }}
{{- end }}
{{- end }}

{{/* The number of replicas is not here, so scaling restarts no pod. */}}
{{- define "synod.etcd.args" -}}
{{- /* toJson keeps a large number from being printed with an exponent. */}}
{{- $retention := toJson .Values.compactionRetention | trimAll `"` }}
{{- if not (regexMatch `^(\d+|(\d+(\.\d+)?[hm]|\d+s)+)$` $retention) }}
{{- fail (printf "compactionRetention is %q: expected a duration such as 30m or 24h, or a number of hours" $retention) }}
{{- end -}}
- kubernetes
- start
- --listen-client-urls=https://0.0.0.0:2379
- --listen-peer-urls=https://0.0.0.0:2380
- --listen-metrics-urls=http://0.0.0.0:2381
- --cert-file=/etc/synod/member/tls.crt
- --key-file=/etc/synod/member/tls.key
- --trusted-ca-file=/etc/synod/member/ca.crt
- --client-cert-auth
- --peer-cert-file=/etc/synod/member/tls.crt
- --peer-key-file=/etc/synod/member/tls.key
- --peer-trusted-ca-file=/etc/synod/member/ca.crt
# The same CA signs the users' certificates. A user name cannot contain a dot.
- --peer-cert-allowed-cn=member.{{ .Release.Name }}
- --auto-compaction-retention={{ $retention }}
{{- if .Values.backups.enabled }}
- --backup-interval={{ .Values.backups.intervalHours }}h
- --backup-keep={{ .Values.backups.keep }}
{{- end }}
{{- end }}

{{/* The container's ports and probes. */}}
{{- define "synod.etcd.portsAndProbes" -}}
ports:
  - { name: client, containerPort: 2379 }
  - { name: peer, containerPort: 2380 }
  - { name: metrics, containerPort: 2381 }
# A pod does not listen while it waits to join, for example until a backup is restored into it.
startupProbe:
  httpGet: { path: /livez, port: metrics }
  periodSeconds: 2
  failureThreshold: 1800
  terminationGracePeriodSeconds: 30
# Not /health, which also fails when the store is full or the quorum is lost.
livenessProbe:
  httpGet: { path: /livez, port: metrics }
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
  terminationGracePeriodSeconds: 30
readinessProbe:
  httpGet: { path: /readyz, port: metrics }
  periodSeconds: 5
  timeoutSeconds: 5
{{- end }}

{{/* The container's mounts, besides the data volume. */}}
{{- define "synod.etcd.mounts" -}}
{{- if .Values.backups.enabled }}
- { name: backups, mountPath: /backups }
{{- end }}
- { name: member, mountPath: /etc/synod/member }
- { name: root, mountPath: /etc/synod/root }
{{- end }}

{{/* The pod's volumes, besides its claims. */}}
{{- define "synod.etcd.volumes" -}}
- { name: member, secret: { secretName: {{ .Release.Name }}-member, defaultMode: 0440 } }
- { name: root, secret: { secretName: {{ .Release.Name }}-user-root, defaultMode: 0440 } }
{{- end }}
