{{- $name := .Release.Name }}
{{- $mode := include "synod.mode" . }}
{{- $hasBackups := and (eq $mode "etcd") .Values.backups.enabled }}
{{- $labels := include "synod.labels" . }}
{{- $selector := include "synod.selector" . }}
{{- /* Kubernetes appends a hash of 11 characters for a label of at most 63. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) }}
{{- fail "the release name must begin with a letter, and have at most 52 letters, digits and hyphens" }}
{{- end }}
{{- range $volume := list "storage" "backups" }}
{{- $size := (index $.Values $volume).size | default "" }}
{{- if not (regexMatch `^\d+(\.\d+)?[MGTP]i?$` $size) }}
{{- fail (printf "%s.size is %q: expected a size such as 500Mi or 8Gi" $volume $size) }}
{{- end }}
{{- end }}
{{- /* Neither server can read the other's volumes. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $installed := ternary "sqlite" "etcd" (contains "SYNOD_MEMBERS" (toJson .spec.template)) }}
{{- if ne $installed $mode }}
{{- fail (printf "mode is %s, but this release has the mode %s, which cannot be changed: set mode=%s, or install another release" $mode $installed $installed) }}
{{- end }}
{{- end }}
{{- include (print "synod." $mode ".check") . }}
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
      {{- if eq $mode "etcd" }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 86400 | int }}
      {{- else }}
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      {{- end }}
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
          env:
            {{- include (print "synod." $mode ".env") . | nindent 12 }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          {{- if (.Values.sqlite).maintenance }}
          # As process 1, sleep alone would ignore SIGTERM.
          command: [sh, -c, 'trap exit TERM; sleep infinity & wait', maintenance]
          {{- end }}
          envFrom: {{ toJson .Values.envFrom }}
          args:
            {{- include (print "synod." $mode ".args") . | nindent 12 }}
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
          {{- include (print "synod." $mode ".portsAndProbes") . | nindent 10 }}
          lifecycle:
            # The pod gets new connections until every node knows that it is terminating. The wait is short,
            # because the namespace controller, if it still finds a pod after 5 s, may pause for half the grace period.
            preStop:
              sleep: { seconds: 2 }
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/synod }
            {{- include (print "synod." $mode ".mounts") . | nindent 12 }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- include (print "synod." $mode ".volumes") . | nindent 8 }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        {{- include "synod.claim" .Values.storage | nindent 8 }}
    {{- if $hasBackups }}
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
