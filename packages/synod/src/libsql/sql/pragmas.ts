/**
 * Most pragmas configure a connection or a file. Here those belong to the member, so such a pragma never reaches
 * SQLite. It gets a plausible result if ignoring it is harmless, and is refused otherwise.
 *
 * @module
 */
import type { SqlValue } from '../../sqlite/database.ts'
import type { SqlResult } from './contract.ts'
import { connectionSettings, type Pragma } from '../../sqlite/statements/statement-kind.ts'
import { integerOf, isOn } from '../../sqlite/statements/pragma-values.ts'

/** The pragmas that only report something, whatever their argument. */
const reporting =
  /^((table|index)_(x?info|list)|foreign_key_(list|check)|(integrity|quick)_check|(collation|function|module|pragma|database)_list|compile_options|page_count|freelist_count|data_version)$/

/** Whether SQLite itself runs this pragma. */
export function isNativePragma({ name, value }: Pick<Pragma, 'name' | 'value'>): boolean {
  return reporting.test(name) || (value === undefined && (name === 'page_size' || name === 'schema_version'))
}

/**
 * The settings that affect only speed or the file's layout, with the value that a query reports. Every acknowledged
 * write is durable in the log, whatever `synchronous` says.
 */
const harmless = new Map<string, SqlValue>([
  ['analysis_limit', 0n],
  ['auto_vacuum', 2n],
  ['automatic_index', 1n],
  ['busy_timeout', 0n],
  ['cache_size', -2000n],
  ['cache_spill', 1n],
  ['cell_size_check', 0n],
  ['checkpoint_fullfsync', 1n],
  ['default_cache_size', -2000n],
  ['empty_result_callbacks', 0n],
  ['fullfsync', 0n],
  ['hard_heap_limit', 0n],
  ['journal_mode', 'wal'],
  ['journal_size_limit', -1n],
  ['locking_mode', 'normal'],
  ['mmap_size', 0n],
  ['page_size', 4096n],
  ['read_uncommitted', 0n],
  ['soft_heap_limit', 0n],
  ['synchronous', 2n],
  ['temp_store', 0n],
  ['threads', 0n],
  ['trusted_schema', 1n],
  ['wal_autocheckpoint', 1000n],
])

/** The harmless settings for which SQLite returns a row even when they are set. */
const confirmed = /^(analysis_limit|busy_timeout|journal_\w+|locking_mode|mmap_size|\w+_heap_limit|threads|wal_\w+)$/

/** The settings that would change what statements do. Each has its only value, and what to do instead. */
const fixed = new Map<string, readonly [value: SqlValue, alternative: string]>([
  ['application_id', [0n, 'store the number in a table, or in `PRAGMA user_version`']],
  ['case_sensitive_like', [0n, 'use GLOB']],
  ['count_changes', [0n, 'read `rowsAffected`']],
  ['encoding', ['UTF-8', 'remove the statement']],
  ['full_column_names', [0n, 'name the columns with AS']],
  ['ignore_check_constraints', [0n, 'rebuild the table without the constraint']],
  ['legacy_alter_table', [0n, 'create the new table under another name, drop the old one, and rename the new one']],
  ['max_page_count', [4_294_967_294n, 'watch the size of the data directory']],
  ['query_only', [0n, "use a batch or a transaction in the mode 'read'"]],
  ['recursive_triggers', [0n, 'use a recursive WITH clause']],
  ['reverse_unordered_selects', [0n, 'use ORDER BY']],
  ['secure_delete', [0n, 'encrypt the disk, because the log keeps deleted data for a while too']],
  ['short_column_names', [1n, 'name the columns with AS']],
  ['writable_schema', [0n, 'use ALTER TABLE, or rebuild the table']],
])

/** The pragmas that cannot be set at all, with what to do instead. */
const unsupported = new Map([
  ['key', "encrypt the members' disks"],
  ['rekey', "encrypt the members' disks"],
  ['schema_version', 'use `PRAGMA user_version`'],
])

/** Returns the result of a pragma that has no effect here. Throws if the caller would miss its effect. */
export function ignorePragma({ name, value }: Pragma): SqlResult {
  if (name === 'optimize') return tableOf(['optimize'], [])
  if (name === 'wal_checkpoint') return tableOf(['busy', 'log', 'checkpointed'], [[0n, 0n, 0n]])

  const usual = harmless.get(name)
  if (usual !== undefined) {
    const column = name === 'busy_timeout' ? 'timeout' : name
    if (value === undefined) return settingOf(column, usual)
    if (!confirmed.test(name)) return noResult

    // SQLite too reports the mode that stays in force, if it cannot change that.
    return settingOf(column, typeof usual === 'string' ? usual : integerOf(value))
  }

  const [onlyValue, alternative = unsupported.get(name)] = fixed.get(name) ?? []
  if (value === undefined) return onlyValue === undefined ? noResult : settingOf(name, onlyValue)

  // Like SQLite, ignore a pragma that does not exist. The same goes for `shrink_memory` and `incremental_vacuum`.
  if (alternative === undefined || isSameSetting(value, onlyValue)) return noResult
  throw new Error(`PRAGMA ${name} cannot be set, because all clients and members share the setting: ${alternative}`)
}

function isSameSetting(value: string, setting: SqlValue | undefined): boolean {
  if (typeof setting === 'string') return /^utf-?8$/i.test(value)
  return setting === (/^(on|yes|true|fast)$/i.test(value) ? 1n : integerOf(value))
}

/** Whether the pragma gives one of the `connectionSettings` another value than a new connection has. */
export function departsFromDefault({ name, value }: Pragma): boolean {
  const usual = connectionSettings.get(name)
  if (value === undefined || usual === undefined) return false

  const isThirdState = name === 'secure_delete' && /^fast$/i.test(value)
  return isThirdState || Number(isOn(value)) !== usual
}

export function settingOf(column: string, value: SqlValue): SqlResult {
  return tableOf([column], [[value]])
}

function tableOf(columns: readonly string[], rows: readonly SqlValue[][]): SqlResult {
  return { type: 'result', columns, columnTypes: columns.map(() => ''), rows, changes: 0, lastInsertRowid: undefined }
}

/** The result of a statement that has no columns, and changes no rows. */
export const noResult: SqlResult = { ...tableOf([], []), lastInsertRowid: 0n }
