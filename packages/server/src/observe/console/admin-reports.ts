import type { Store } from 'synod/internal/store'
import type { ScheduledBackups } from '../../backups/scheduled-backups.ts'
import type { BackupSettings } from '../../config/backup-settings.ts'
import { messageOf } from '../../base/exit.ts'
import { enums } from '../../proto/schema.ts'

// The data of the console's backup and user pages, which only the root role may see.

/** This member's schedule and files. The backup command is left out, because it may contain credentials. */
export async function backupReport(
  settings: BackupSettings | undefined,
  backups: ScheduledBackups | undefined,
): Promise<object> {
  if (settings === undefined || backups === undefined) return {}

  const { directory, intervalMs, keep } = settings
  const listed = await backups.files().then(
    (files) => ({ files }),
    (error: unknown) => ({ files: [], listError: messageOf(error) }),
  )

  const { lastSuccess, lastError, failures, dueAt } = backups
  return {
    schedule: { directory, intervalMs, keep, now: Date.now(), lastSuccess, lastError, failures, dueAt, ...listed },
  }
}

/**
 * All users and roles, sorted by name, without the password hashes. Permissions have the same form as in the JSON
 * gateway, which is the reason for the field name `range_end`.
 */
export function userReport({ users: { enabled, users, roles } }: Store): object {
  // The names of the permission types, indexed by their numbers.
  const types = Object.keys(enums['authpb.Permission.Type'])
  return {
    enabled,
    users: byName(users).map(({ name, roles: granted, noPassword }) => ({ name, roles: granted, noPassword })),
    roles: byName(roles).map(({ name, permissions }) => ({
      name,
      permissions: permissions.map(({ type, key, rangeEnd }) => ({
        permType: types[type],
        key: Buffer.from(key).toString('base64'),
        range_end: Buffer.from(rangeEnd).toString('base64'),
      })),
    })),
  }
}

function byName<Named extends { readonly name: string }>(all: ReadonlyMap<string, Named>): Named[] {
  return [...all.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1))
}
