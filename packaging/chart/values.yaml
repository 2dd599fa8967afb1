# Required: your image, built from packaging/Containerfile, such as registry.example/synod:0.5.0.
image: ''
imagePullPolicy: ''
imagePullSecrets: []

# The server that the pods run. It cannot be changed after the installation.
#   etcd:   the etcd-compatible store (docs/operate/kubernetes.md)
#   sqlite: `synod replicate serve`, for libSQL's clients (docs/operate/kubernetes-sqlite.md)
# The mode sqlite refuses changes to users, backups, compactionRetention and terminationGracePeriodSeconds.
mode: etcd

# Only for the mode sqlite.
sqlite:
  archive:
    # Such as s3://bucket/shop. Put the AWS_* variables into a Secret, and name that in envFrom.
    url: ''
    # How far back a restore can go.
    keep: 7d
  # The date, as YYYY-MM-DD, within a day of which pods with empty volumes may begin a new database. By default it is
  # that of `helm install`. With `helm template` or Argo CD, set it once to the date of the first start.
  create: ''
  # Serves the URL with a certificate as `tls` describes. Otherwise it is plain HTTP, and `tls` is refused.
  https: false
  # Allows plain HTTP on a Service of another type than ClusterIP, because a load balancer provides TLS.
  insecure: false
  # Generates these Secrets if they do not exist: RELEASE-members (key: secret), RELEASE-tokens (keys: token,
  # readOnlyToken and migrationToken), and with monitoring, RELEASE-metrics (key: token). `helm template` and Argo CD
  # cannot see that they do, and would replace them each time. With those, turn this off, and create them yourself.
  createSecrets: true
  # Runs the pods without their members, so that `kubectl exec` can work on the data directories.
  maintenance: false

# Three pods tolerate one failure, and five tolerate two. 0 stops the cluster and keeps its members: start it again
# with the earlier number before you choose another.
replicas: 3

# Users and their permissions by key prefix: read, write or readwrite. The empty prefix means all keys. Each user gets
# a client certificate in the Secret RELEASE-user-NAME. The user root always exists. A user that you delete here loses
# its permissions.
#   users:
#     app: { app/: readwrite, shared/: read }
users: {}

# Clients and members always use mutual TLS. By default the chart creates a CA, and every `helm upgrade` renews the
# certificates. Pods load them without a restart.
tls:
  days: 1825
  # More DNS names or IP addresses for the server certificate, such as that of a load balancer.
  extraHosts: []
  # `helm template` and Argo CD cannot read the chart's CA, and would create another each time. With them, set either
  # caCert and caKey, or issuerRef. Use that CA for this cluster only, because its certificates name the users.
  #
  # Your own CA in PEM format, as from --set-file. It must be valid for longer than `days`.
  caCert: ''
  caKey: ''
  # A cert-manager CA issuer, such as { kind: Issuer, name: synod }.
  issuerRef: {}
  # Limits `days` for that issuer, so that no certificate outlives its CA. Raise it only up to the CA's renewBefore,
  # which is 30 days by default.
  issuerDays: 30

# The volumes cannot be changed after the installation.
storage:
  size: 8Gi
  # Empty for the default class. Every write waits for a sync, so prefer fast disks.
  className: ''

# Each pod saves backups to a second volume, at /backups.
backups:
  # This, size and className cannot be changed after the installation.
  enabled: true
  size: 20Gi
  className: ''
  intervalHours: 24
  keep: 7
  # A shell command that uploads $BACKUP_FILE. Add its program to your image, and its credentials to envFrom.
  command: ''

# How much history automatic compaction keeps, such as 30m or 24h. '0' turns it off.
compactionRetention: 1h

# The store's quota is a third of the memory limit, and at most 2 GiB (docs/operate/sizing.md). There is no CPU limit,
# because a throttled leader misses heartbeats. Kubernetes sets the memory request to the limit.
# The mode sqlite has no quota, and needs a limit of at least 1Gi (docs/replicate/url.md#memory).
resources:
  requests: { cpu: 500m }
  limits: { memory: 6Gi }

# After restoring all volumes from snapshots, set this to a new name in quotes, such as "2027-01-01". The members wait
# for each other, continue from the best log that is left, and lose any later writes. A name works only once, so it may
# stay (docs/operate/kubernetes.md#restore-volume-snapshots).
acceptRevertedMajority: false

# In the mode sqlite, an upgrade is refused while no pod can be spared, because its pods stop even if the quorum depends
# on them. Set this to accept an outage, or if the cluster is already down. It has no effect in the mode etcd.
upgradeWithoutQuorum: false

# More flags of `synod start`, such as --election-timeout=2000, or in the mode sqlite, of `synod replicate serve`.
extraArgs: []
env: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []

# How long a terminating pod may keep running while the quorum depends on it. Otherwise it stops within seconds.
terminationGracePeriodSeconds: 86400

# The Service RELEASE-client. Add the name or address of a load balancer to tls.extraHosts.
service:
  type: ClusterIP
  annotations: {}

# Labels for all objects except the volume claims.
commonLabels: {}
# Annotations for the StatefulSet.
annotations: {}
podLabels: {}
podAnnotations: {}
serviceAccount:
  annotations: {}

# The pods run as user and group 65532, under the restricted pod security standard. These fields replace the chart's,
# and '' removes one. For OpenShift, use { runAsUser: '', runAsGroup: '', fsGroup: '' }.
podSecurityContext: {}
securityContext: {}

# With required, no two pods share a node. Use preferred only if you have fewer nodes than pods.
antiAffinity: required
nodeAffinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ''

# Every pod serves /metrics on port 2381, without TLS. In the mode sqlite, Prometheus gets them from the clients' port,
# with a token that allows nothing else.
monitoring:
  # Creates a PodMonitor and a PrometheusRule for the Prometheus Operator, and a ConfigMap for Grafana's sidecar.
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}
  # The URL of your copy of Synod's repository. The alerts' runbook links are relative to it.
  runbookBaseUrl: ''
