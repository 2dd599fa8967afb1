import { parseTime } from './options.ts'
import { settingTable } from './setting-table.ts'
import { messageOf, UsageError } from '../base/exit.ts'

/** Which old revisions automatic compaction keeps. */
export type AutoCompaction =
  | { readonly mode: 'periodic'; readonly periodMs: number }
  | { readonly mode: 'revision'; readonly revisions: number }

/** Typed as strings, not as a union, because programs written for released versions pass the mode as any string. */
const modes: readonly string[] = ['periodic', 'revision']

const hourMs = 3_600_000
const shortestPeriodMs = 1000

/** etcd's flags, with its defaults. */
export const compactionSettings = settingTable([
  {
    flag: '--auto-compaction-mode',
    argument: 'mode',
    fallback: 'periodic',
    choices: modes,
    description: 'Whether --auto-compaction-retention is a duration (periodic) or a number of revisions (revision)',
  },
  {
    flag: '--auto-compaction-retention',
    argument: 'length',
    fallback: '0',
    description:
      'How much history automatic compaction keeps. In periodic mode, a duration such as 10m, or a number of hours. In revision mode, a number of revisions. 0 turns automatic compaction off',
  },
])

/** Returns undefined if automatic compaction is off. Throws a `UsageError` that names the flag. */
export function autoCompaction(mode: string, retention: string): AutoCompaction | undefined {
  const flag = `--auto-compaction-retention ${retention}`
  // Undefined unless the retention is a plain number, as opposed to a duration such as 10m.
  const count = /^\d+$/.test(retention) ? Number(retention) : undefined
  if (count !== undefined && !Number.isSafeInteger(count * hourMs)) throw new UsageError(`${flag} is too large`)

  if (mode === 'revision') {
    if (count === undefined)
      throw new UsageError(`${flag}: with --auto-compaction-mode revision, a number of revisions is expected`)
    return count === 0 ? undefined : { mode, revisions: count }
  }

  // In periodic mode, a plain number counts hours.
  const periodMs = count === undefined ? parsePeriod(retention, flag) : count * hourMs
  if (periodMs === 0) return undefined
  if (periodMs < shortestPeriodMs) throw new UsageError(`${flag}: at least 1s is expected, or 0 for no compaction`)
  return { mode: 'periodic', periodMs }
}

function parsePeriod(text: string, flag: string): number {
  try {
    return parseTime(text)
  } catch (error) {
    throw new UsageError(`${flag}: ${messageOf(error)}, or a number of hours`)
  }
}
