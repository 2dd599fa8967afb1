import { resolve } from 'node:path'
import { UsageError } from '../base/exit.ts'
import { isYes } from './options.ts'
import { settingTable, type ValuesOf } from './setting-table.ts'

/** Which requests a member records in its audit log, and where. */
export interface AuditLogSettings {
  readonly file: string
  /** Whether reads are recorded even if they are allowed. */
  readonly reads: boolean
  /** Requests for keys are recorded only if they touch one of these prefixes. Empty means all keys. */
  readonly prefixes: readonly string[]
}

/** The flags of `synod start` for the audit log. A flag without an `argument` is a boolean. */
export const auditLogSettings = settingTable([
  {
    flag: '--audit-log-file',
    argument: 'file',
    description:
      'File to which this member appends one JSON line for each write, login and denied request that it serves. It may be /dev/stdout or a FIFO (default: no audit log)',
  },
  {
    flag: '--audit-log-reads',
    description: 'Also record reads, watches and snapshot downloads in the audit log',
  },
  {
    flag: '--audit-log-prefixes',
    argument: 'list',
    description:
      'Comma-separated key prefixes. Requests that name only other keys are left out of the audit log. Requests that name no key, such as logins and lease revocations, are still recorded (default: all keys)',
  },
])

/** The values of those flags, under their names in camelCase: `--audit-log-file` is `auditLogFile`. */
export type AuditLogOptions = ValuesOf<typeof auditLogSettings>

/** Returns undefined if the audit log is off. Throws a `UsageError` that names the flag. */
export function auditLogSettingsOf(options: AuditLogOptions): AuditLogSettings | undefined {
  const { auditLogFile: file, auditLogPrefixes } = options
  const reads = isYes(options.auditLogReads)
  if (file === undefined) {
    if (!reads && auditLogPrefixes === undefined) return undefined
    throw new UsageError('--audit-log-reads and --audit-log-prefixes need --audit-log-file')
  }
  if (file === '') throw new UsageError('--audit-log-file is empty: expected the path of a file')

  const prefixes = auditLogPrefixes?.split(',').map((prefix) => prefix.trim()) ?? []
  if (prefixes.includes(''))
    throw new UsageError('--audit-log-prefixes has an empty prefix: to record all keys, omit the flag')

  return { file: resolve(file), reads, prefixes }
}
