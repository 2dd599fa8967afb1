{{- $name := .Release.Name }}
{{- $domain := include "synod.domain" . }}
{{- $labels := include "synod.labels" . }}
{{- $selector := include "synod.selector" . }}
{{- /* Kubernetes appends a hash of 11 characters for a label of at most 63. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) }}
{{- fail "the release name must begin with a letter, and have at most 52 letters, digits and hyphens" }}
{{- end }}
{{- /* toJson keeps a large number from being printed with an exponent. */}}
{{- $retention := toJson .Values.compactionRetention | trimAll `"` }}
{{- if not (regexMatch `^(\d+|(\d+(\.\d+)?[hm]|\d+s)+)$` $retention) }}
{{- fail (printf "compactionRetention is %q: expected a duration such as 30m or 24h, or a number of hours" $retention) }}
{{- end }}
{{- range $volume := list "storage" "backups" }}
{{- $size := (index $.Values $volume).size | default "" }}
{{- if not (regexMatch `^\d+(\.\d+)?[MGTP]i?$` $size) }}
{{- fail (printf "%s.size is %q: expected a size such as 500Mi or 8Gi" $volume $size) }}
{{- end }}
{{- end }}
{{- /* The pods of the first chart stop even if the quorum depends on them. They have no SYNOD_API_SERVER. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $ready := int .status.readyReplicas }}
{{- $quorum := int (add1 (div .spec.replicas 2)) }}
{{- $hasNoSpare := and (lt $ready (int .spec.replicas)) (le $ready $quorum) }}
{{- if and $hasNoSpare $.Values.replicas (not (contains "SYNOD_API_SERVER" (toJson .spec.template))) }}
{{- $refusal := printf "only %d of %v pods are ready, and this upgrade would stop one that the quorum depends on. Repair the others first" $ready .spec.replicas }}
{{- if eq $ready $quorum }}
{{- fail $refusal }}
{{- end }}
{{- /* Pods that are not ready may only be electing a leader, so the operator has to say that the cluster is down. */}}
{{- if not (or $.Values.upgradeWithoutQuorum $.Values.acceptRevertedMajority) }}
{{- fail (printf "%s. If the cluster is already down, set upgradeWithoutQuorum=true" $refusal) }}
{{- end }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
  annotations: {{ .Values.annotations | default dict | toJson }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicas }}
  # No pod is ready without a quorum, so they must start together. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ $selector }}
  template:
    metadata:
      labels: {{ merge (fromJson $labels) (.Values.podLabels | default dict) | toJson }}
      annotations: {{ .Values.podAnnotations | default dict | toJson }}
    spec:
      {{- include "synod.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      priorityClassName: {{ quote .Values.priorityClassName }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 86400 | int }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{ toJson . }}
        {{- end }}
        podAntiAffinity:
          {{- $term := printf "{ topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: %s } }" $selector }}
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ $term }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - { weight: 100, podAffinityTerm: {{ $term }} }
          {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ $selector }}
      containers:
        - name: synod
          {{- include "synod.container" . | nindent 10 }}
            # `synod kubernetes restore` reads these as well.
            - { name: SYNOD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: SYNOD_DATA_DIR, value: /var/lib/synod/data }
            - { name: SYNOD_API_SERVER, value: 'https://kubernetes.default.svc' }
            - { name: SYNOD_SERVICE_ACCOUNT_DIR, value: /var/run/secrets/kubernetes.io/serviceaccount }
            - { name: SYNOD_POD_PEER_URL, value: 'https://{{ $name }}-{n}.{{ $domain }}:2380' }
            - { name: SYNOD_POD_CLIENT_URL, value: 'https://{{ $name }}-{n}.{{ $domain }}:2379' }
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          envFrom: {{ toJson .Values.envFrom }}
          # The number of replicas is not here, so scaling restarts no pod.
          args:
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
            - --peer-cert-allowed-cn=member.{{ $name }}
            - --auto-compaction-retention={{ $retention }}
            {{- if .Values.backups.enabled }}
            - --backup-dir=/backups
            - --backup-interval={{ .Values.backups.intervalHours }}h
            - --backup-keep={{ .Values.backups.keep }}
            {{- with .Values.backups.command }}
            # Kubernetes expands $(NAME) and $$ in arguments.
            - {{ print "--backup-command=" (replace "$" "$$" .) | quote }}
            {{- end }}
            {{- end }}
            {{- with .Values.acceptRevertedMajority }}
            {{- if kindIs "string" . }}
            - {{ print "--accept-reverted-majority=" . | quote }}
            {{- else }}
            - --accept-reverted-majority
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          lifecycle:
            # The pod gets new connections until every node knows that it is terminating. The wait is short,
            # because the namespace controller, if it still finds a pod after 5 s, may pause for half the grace period.
            preStop:
              sleep: { seconds: 2 }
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
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/synod }
            {{- if .Values.backups.enabled }}
            - { name: backups, mountPath: /backups }
            {{- end }}
            - { name: member, mountPath: /etc/synod/member }
            - { name: root, mountPath: /etc/synod/root }
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - { name: member, secret: { secretName: {{ $name }}-member, defaultMode: 0440 } }
        - { name: root, secret: { secretName: {{ $name }}-user-root, defaultMode: 0440 } }
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        {{- include "synod.claim" .Values.storage | nindent 8 }}
    {{- if .Values.backups.enabled }}
    - metadata: { name: backups }
      spec:
        {{- include "synod.claim" .Values.backups | nindent 8 }}
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $selector }}
