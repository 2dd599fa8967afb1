# Prometheus alert rules for one Synod cluster. They expect the job name "synod", three members and daily backups.
# Each runbook_url is a path in Synod's repository. The tests are in verify/kubernetes/alert-cases.ts.
groups:
  - name: synod
    rules:
      - alert: SynodMemberDown
        expr: up{job="synod"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not respond to Prometheus.'
          runbook_url: docs/operate/troubleshooting.md#a-member-does-not-start
      # With service discovery, a pod that is pending or deleted has no `up` series.
      - alert: SynodMemberMissing
        expr: count by (job, namespace) (up{job="synod"}) < 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Prometheus has found fewer members than the cluster should have.
          runbook_url: docs/operate/kubernetes.md#if-a-pod-is-pending
      - alert: SynodNoQuorum
        expr: |
          (sum by (job, namespace) (etcd_server_has_leader{job="synod"})
            or sum by (job, namespace) (up{job="synod"} * 0)) == 0
          or absent(up{job="synod"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No member has a leader, so the cluster accepts no writes.
          runbook_url: docs/operate/troubleshooting.md#writes-fail-with-no-leader-or-time-out
      - alert: SynodNoWriteQuorum
        expr: |
          max by (job, namespace) (synod_failures_tolerated{job="synod"}) < 0
          and on (job, namespace) etcd_server_has_leader{job="synod"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The cluster has a leader, but too few voters can store writes, so writes fail.
          runbook_url: docs/operate/monitoring.md#member-conditions-and-fault-tolerance
      - alert: SynodNoFailureTolerated
        expr: |
          max by (job, namespace) (synod_failures_tolerated{job="synod"}) < 1
          and on (job, namespace) synod_member_condition{job="synod",condition!~"healthy|unknown"}
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: A member is unhealthy, and the cluster tolerates no further failure.
          runbook_url: docs/operate/monitoring.md#member-conditions-and-fault-tolerance
      - alert: SynodMemberUnhealthy
        expr: max by (job, namespace, member, condition) (synod_member_condition{job="synod",condition!~"healthy|unknown|unreachable"})
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: 'Member {{ $labels.member }} is running, but its condition is {{ $labels.condition }}.'
          runbook_url: docs/operate/monitoring.md#member-conditions-and-fault-tolerance
      - alert: SynodNoLeader
        expr: etcd_server_has_leader{job="synod"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has no leader.'
          runbook_url: docs/operate/troubleshooting.md#writes-fail-with-no-leader-or-time-out
      - alert: SynodPeerUnreachable
        expr: etcd_network_active_peers{job="synod"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is not connected to member {{ $labels.Remote }}.'
          runbook_url: docs/operate/troubleshooting.md#writes-fail-with-no-leader-or-time-out
      - alert: SynodFrequentLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job="synod"}[15m]) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has seen more than three leader changes in 15 minutes.'
          runbook_url: docs/operate/troubleshooting.md#the-leader-changes-often
      - alert: SynodSlowDisk
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="synod"}[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: More than 1% of journal syncs on {{ $labels.instance }} take over 100 ms.
          runbook_url: docs/operate/troubleshooting.md#requests-are-slow
      - alert: SynodSlowPeer
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket{job="synod"}[5m])) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: More than 1% of round trips from {{ $labels.instance }} to {{ $labels.To }} take over 150 ms.
          runbook_url: docs/operate/troubleshooting.md#requests-are-slow
      - alert: SynodApplyBacklog
        expr: |
          etcd_server_proposals_committed_total{job="synod"}
          - etcd_server_proposals_applied_total{job="synod"} > 5000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has more than 5,000 committed entries to apply.'
          runbook_url: docs/operate/troubleshooting.md#a-member-is-running-but-not-ready
      - alert: SynodWritesFailing
        expr: rate(etcd_server_proposals_failed_total{job="synod"}[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Writes to {{ $labels.instance }} are rejected or time out.
          runbook_url: docs/operate/troubleshooting.md#writes-fail-with-no-leader-or-time-out
      - alert: SynodCallsFailing
        expr: |
          sum without (grpc_code) (rate(grpc_server_handled_total{job="synod",grpc_type="unary",
            grpc_code=~"Unknown|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
          / sum without (grpc_code) (rate(grpc_server_handled_total{job="synod",grpc_type="unary"}[5m])) > 0.01
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: More than 1% of {{ $labels.grpc_method }} calls to {{ $labels.instance }} fail.
          runbook_url: docs/concepts/guarantees.md#failed-writes
      - alert: SynodStoreAlmostFull
        expr: etcd_mvcc_db_total_size_in_bytes{job="synod"} / etcd_server_quota_backend_bytes{job="synod"} > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The store on {{ $labels.instance }} has reached 90% of its quota.
          runbook_url: docs/operate/troubleshooting.md#writes-fail-with-database-space-exceeded
      - alert: SynodStoreFull
        expr: max by (job, namespace) (synod_alarm{job="synod",alarm="NOSPACE"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The NOSPACE alarm is active, so writes are rejected.
          runbook_url: docs/operate/troubleshooting.md#writes-fail-with-database-space-exceeded
      - alert: SynodCorruption
        expr: max by (job, namespace) (synod_alarm{job="synod",alarm="CORRUPT"}) == 1
        labels: { severity: critical }
        annotations:
          summary: The CORRUPT alarm is active, so writes are rejected.
          runbook_url: docs/operate/troubleshooting.md#members-have-different-data
      - alert: SynodRepairStuck
        expr: synod_repairing{job="synod"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has been repairing its journal for ten minutes.'
          runbook_url: docs/operate/troubleshooting.md#the-journal-or-a-snapshot-is-damaged
      - alert: SynodLimitReached
        expr: rate(synod_limit_hits_total{job="synod",limit!~"unsent_answers|http_waited"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A client of {{ $labels.instance }} keeps exceeding the limit {{ $labels.limit }}.
          runbook_url: docs/reference/limits.md
      - alert: SynodConnectionsAlmostExhausted
        expr: synod_grpc_connections{job="synod"} / synod_grpc_connections_max{job="synod"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has reached 80% of its connection limit.'
          runbook_url: docs/reference/limits.md#connections
      # Retries soon lie more than an hour apart. By then, the member's backup is overdue.
      - alert: SynodBackupFailing
        expr: |
          increase(synod_backup_failures_total{job="synod"}[1h]) > 2
          or (time() - synod_backup_last_success_timestamp_seconds{job="synod"} > 24 * 3600 + 1800
            and synod_backup_failures_total{job="synod"} > 2)
        labels: { severity: warning }
        annotations:
          summary: Backups on {{ $labels.instance }} fail repeatedly. Its log says why.
          runbook_url: docs/operate/backup.md#scheduled-backups
      - alert: SynodBackupTooOld
        expr: time() - max by (job, namespace) (synod_backup_last_success_timestamp_seconds{job="synod"}) > 2 * 24 * 3600
        for: 30m
        labels: { severity: critical }
        annotations:
          summary: No member has saved a backup for two backup intervals.
          runbook_url: docs/operate/backup.md#scheduled-backups
      - alert: SynodCertificateExpiring
        expr: synod_certificate_expiry_timestamp_seconds{job="synod"} - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: The {{ $labels.flag }} of {{ $labels.instance }} expires within 14 days.
          runbook_url: docs/operate/tls.md#renew-certificates
      - alert: SynodAuditLogFailing
        expr: rate(synod_audit_write_failures_total{job="synod"}[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot write its audit log.'
          runbook_url: docs/operate/monitoring.md#audit-log
