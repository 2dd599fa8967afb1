# Prometheus alert rules for one cluster of `synod replicate serve`. They expect the job name "synod" and three members.
# Without an archive, leave out the last group.
# Each runbook_url is a path in Synod's repository. The tests are in verify/kubernetes/sqlite-alert-cases.ts.
groups:
  - name: synod-sqlite
    rules:
      - alert: SynodSqliteMemberDown
        expr: up{job="synod"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not respond to Prometheus, or refuses its token.'
          runbook_url: docs/replicate/troubleshooting.md#when-a-member-stops
      # With service discovery, a pod that is pending or deleted has no `up` series.
      - alert: SynodSqliteMemberMissing
        expr: count by (job, namespace) (up{job="synod"}) < 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Prometheus has found fewer members than the cluster should have.
          runbook_url: docs/operate/kubernetes-sqlite.md#upgrade-scale-or-replace-a-volume
      - alert: SynodSqliteUnavailable
        expr: |
          (sum by (job, namespace) (synod_replicate_ready{job="synod"})
            or sum by (job, namespace) (up{job="synod"} * 0)) == 0
          or absent(up{job="synod"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No member is ready, so the database serves no statements.
          runbook_url: docs/replicate/troubleshooting.md#regain-a-quorum
      # A member that waits to join does not export synod_replicate_ready yet.
      - alert: SynodSqliteMemberNotReady
        expr: up{job="synod"} == 1 unless synod_replicate_ready{job="synod"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is running, but serves no statements.'
          runbook_url: docs/replicate/troubleshooting.md#when-a-member-waits
      # One member never tolerates a failure, so this also requires one that is not healthy.
      - alert: SynodSqliteNoFailureTolerated
        expr: |
          max by (job, namespace) (synod_replicate_failures_tolerated{job="synod"}) < 1
          and on (job, namespace) synod_replicate_member_healthy{job="synod"} == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: A member is unhealthy, and the cluster tolerates no further failure.
          runbook_url: docs/replicate/troubleshooting.md#when-members-cannot-connect
      - alert: SynodSqliteFrequentLeaderChanges
        expr: increase(synod_replicate_leader_changes_total{job="synod"}[15m]) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has seen more than three leader changes in 15 minutes.'
          runbook_url: docs/replicate/troubleshooting.md#when-members-cannot-connect
      - alert: SynodSqliteApplyBacklog
        expr: synod_replicate_lag_entries{job="synod"} > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has more than 1,000 committed entries to apply.'
          runbook_url: docs/replicate/monitoring.md#export-metrics
      - alert: SynodSqliteSlowDisk
        expr: histogram_quantile(0.99, rate(synod_replicate_journal_sync_duration_seconds_bucket{job="synod"}[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: More than 1% of journal syncs on {{ $labels.instance }} take over 100 ms.
          runbook_url: docs/operate/troubleshooting.md#requests-are-slow
      - alert: SynodSqliteDiskAlmostFull
        expr: synod_replicate_disk_free_bytes{job="synod"} < clamp_max(synod_replicate_disk_size_bytes{job="synod"} / 3, 2e9)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} is nearly full.
          runbook_url: docs/replicate/limits.md#disk-space
      - alert: SynodSqliteStatementsFailing
        expr: rate(synod_http_failed_statements_total{job="synod",code=~"SQLITE_(BUSY|FULL|IOERR|CORRUPT|NOMEM).*|SYNOD_OUTCOME_UNKNOWN"}[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Statements on {{ $labels.instance }} keep failing with {{ $labels.code }}.
          runbook_url: docs/replicate/url.md#handle-errors
      # The rate of a total waiting time is the average length of its queue.
      - alert: SynodSqliteQueriesWaiting
        expr: rate(synod_sql_thread_wait_seconds_total{job="synod"}[5m]) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Queries on {{ $labels.instance }} keep waiting for a thread.
          runbook_url: docs/replicate/libsql.md#run-slow-statements
      # One blocked writer alone gives a rate of 1.
      - alert: SynodSqliteWritesWaiting
        expr: rate(synod_sql_lock_wait_seconds_total{job="synod"}[2m]) > 0.9
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: Writes on {{ $labels.instance }} keep waiting for the write lock. `synod replicate status` shows its holder.
          runbook_url: docs/replicate/monitoring.md#find-and-stop-a-statement
      - alert: SynodSqliteMemoryBudgetExhausted
        expr: synod_http_memory_waiting_requests{job="synod"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Large requests on {{ $labels.instance }} keep waiting for memory.
          runbook_url: docs/replicate/url.md#memory
  - name: synod-sqlite-archive
    rules:
      # Only the leader exports the lag, and the leader may change.
      - alert: SynodSqliteArchiveBehind
        expr: |
          max by (job, namespace) (synod_replicate_archive_lag_seconds{job="synod"}) > 30
          or (max by (job, namespace) (synod_replicate_is_leader{job="synod"}) == 1
            unless on (job, namespace) synod_replicate_archive_lag_seconds{job="synod"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The archive lacks recent writes. `synod replicate status` says why.
          runbook_url: docs/replicate/backup.md#set-up-an-archive
      - alert: SynodSqliteArchiveFailing
        expr: increase(synod_replicate_archive_failures_total{job="synod"}[1h]) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Uploads from {{ $labels.instance }} to the archive keep failing. Its log says why.
          runbook_url: docs/replicate/backup.md#s3
