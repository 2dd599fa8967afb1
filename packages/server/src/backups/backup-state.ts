import type { ScheduledBackups } from './scheduled-backups.ts'

/** A backup that has been due for this long, and has neither succeeded nor failed, is probably stuck. */
const overdueMs = 15 * 60_000

/**
 * Summarizes how a member's backups are doing. `backups` is undefined if none are scheduled. The summary may be shown
 * to any user, because the metrics reveal as much.
 */
export function backupState(
  backups: Pick<ScheduledBackups, 'lastError' | 'dueAt'> | undefined,
  now: number = Date.now(),
): 'off' | 'ok' | 'failing' | 'overdue' {
  if (backups === undefined) return 'off'
  if (backups.lastError !== undefined) return 'failing'
  return now - backups.dueAt > overdueMs ? 'overdue' : 'ok'
}
