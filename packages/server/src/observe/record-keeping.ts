import type { Logger } from 'synod/internal/core'
import type { Route } from 'synod/internal/grpc'
import { checkBackupDirectory } from '../backups/backup-directory.ts'
import { backupState } from '../backups/backup-state.ts'
import { ScheduledBackups } from '../backups/scheduled-backups.ts'
import type { ServerConfig } from '../config/server-config.ts'
import type { EtcdParts } from '../etcd/parts.ts'
import { EventLog } from './event-log.ts'
import type { Connections } from './reachability.ts'
import { AuditFile, checkAuditFile } from './request-log/audit-file.ts'
import { AuditLog } from './request-log/audit-log.ts'
import { loadSampling } from './request-log/load-sampling.ts'
import { withMonitors } from './request-log/monitors.ts'
import { requestWarnings, warnOfLargeDeletions } from './request-log/request-warnings.ts'
import { UserRateLimit } from './request-log/user-rate-limit.ts'

/**
 * Throws a `CommandError` if the backup directory or the audit log cannot be written, so that a mistyped path is
 * noticed at once. It blocks if a path hangs.
 *
 * Call it only at a member's first start. A member that already has data must start even if these paths are broken,
 * because the quorum may depend on it. One failed mount that all members share would otherwise keep them all down.
 */
export function checkRecordPaths({ backups, auditLog }: ServerConfig): void {
  if (backups !== undefined) checkBackupDirectory(backups.directory)
  if (auditLog !== undefined) checkAuditFile(auditLog.file)
}

/** What a member records for its operators: events, warnings about requests, load, the audit log and backups. */
export class RecordKeeping {
  readonly backups: ScheduledBackups | undefined
  readonly audit: AuditLog | undefined
  private readonly events: EventLog
  private readonly etcd: EtcdParts
  private readonly log: Logger

  constructor(etcd: EtcdParts, connections: Connections, log: Logger) {
    const { backups, auditLog } = etcd.config
    this.etcd = etcd
    this.log = log

    // This installs a listener, which logs each request that deletes many keys.
    warnOfLargeDeletions(etcd, log)
    this.events = new EventLog(etcd, connections)
    this.backups = backups && new ScheduledBackups(etcd.member, etcd.config, backups, log)
    // The `Status` call reports the state of the backups through this hook.
    if (backups !== undefined) etcd.backupState = () => backupState(this.backups)
    this.audit = auditLog && new AuditLog(etcd, auditLog, new AuditFile(auditLog.file, log), log)
  }

  /** Wraps the routes, so that load sampling, the audit log, the warnings and the rate limit see each call. */
  observe(routes: ReadonlyMap<string, Route>): Map<string, Route> {
    const { etcd, log } = this
    const { userRateLimit } = etcd.config
    const limit = userRateLimit === undefined ? undefined : new UserRateLimit(etcd, userRateLimit, log)
    const monitors = [loadSampling(etcd, log), this.audit, requestWarnings(etcd, log), limit]
    return withMonitors(
      routes,
      monitors.filter((monitor) => monitor !== undefined),
    )
  }

  start(): void {
    this.events.start(this.log)
    this.backups?.start()
  }

  /** Call this when the member begins to stop. The audit log still records the requests in flight. */
  stop(): void {
    this.events.stop()
    // Stop the background work of the load statistics.
    this.etcd.load.stop()
    // Interrupt a backup in progress, without waiting for it to end. `close` does the waiting.
    void this.backups?.stop()
  }

  /** Call this when the member has stopped. Resolves when all files are closed. */
  async close(): Promise<void> {
    await Promise.all([this.audit?.close(), this.backups?.stop()])
  }
}
