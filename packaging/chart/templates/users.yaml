{{- if eq (include "synod.mode" .) "etcd" }}
# The Job reads the users from here, so that a retry of an older Job cannot undo a change. A restore reads them too.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-users
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "synod.labels" . }}
data:
  users: {{ .Values.users | default dict | toJson | quote }}
{{- if .Values.replicas }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # A Job is immutable and runs once, so `kubectl apply` needs a new one each time.
  name: {{ .Release.Name }}-users-{{ randAlphaNum 4 | lower }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "synod.labels" . }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # It fails until the cluster is ready.
  backoffLimit: 20
  ttlSecondsAfterFinished: 600
  # The pod does not have the members' labels, so that no Service or disruption budget selects it.
  template:
    metadata:
      {{- $labels := merge dict (.Values.commonLabels | default dict) (.Values.podLabels | default dict) }}
      labels: {{ omit $labels "app.kubernetes.io/name" | toJson }}
      annotations: {{ .Values.podAnnotations | default dict | toJson }}
    spec:
      {{- include "synod.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: OnFailure
      containers:
        - name: users
          {{- include "synod.container" . | nindent 10 }}
          env:
            {{- include "synod.rootCertificate" . | nindent 12 }}
            - { name: USERS, valueFrom: { configMapKeyRef: { name: {{ .Release.Name }}-users, key: users } } }
          args:
            - kubernetes
            - users
            - $(USERS)
            - --endpoints=https://{{ .Release.Name }}-client.{{ .Release.Namespace }}.svc:2379
            - --command-timeout=60s
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 256Mi }
          volumeMounts:
            - { name: root, mountPath: /etc/synod/root }
      volumes:
        - { name: root, secret: { secretName: {{ .Release.Name }}-user-root, defaultMode: 0440 } }
{{- end }}
{{- end }}
