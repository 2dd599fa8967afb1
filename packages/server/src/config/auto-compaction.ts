import { parseTime } from './options.ts'
import { settingTable } from './setting-table.ts'
import { messageOf, UsageError } from '../base/exit.ts'

/** Which old revisions automatic compaction keeps. */
export type AutoCompaction =
  | { readonly mode: 'periodic'; readonly periodMs: number }
  | { readonly mode: 'revision'; readonly revisions: number }

/**
 * The choices for `--auto-compaction-mode`. They are typed as `string`, and not as a union, because the public option
 * `autoCompactionMode` takes its type from this list, and existing programs pass a plain `string`.
 */
const modes: readonly string[] = ['periodic', 'revision']

const hourMs = 3_600_000
const shortestPeriodMs = 1000

/** The flags for automatic compaction. They have etcd's names, and etcd's defaults (`fallback`). */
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

/**
 * Interprets the values of the two flags. Returns undefined if the retention is 0, which turns automatic compaction
 * off. Throws a `UsageError` that names the flag.
 */
export function autoCompaction(mode: string, retention: string): AutoCompaction | undefined {
  const setting = `--auto-compaction-retention ${retention}`

  // The retention is either a plain number or a duration such as 10m. A plain number counts revisions in revision mode,
  // and hours in periodic mode.
  const count = /^\d+$/.test(retention) ? Number(retention) : undefined

  // A number of hours must convert exactly to milliseconds. The same upper limit applies to a number of revisions.
  if (count !== undefined && !Number.isSafeInteger(count * hourMs)) throw new UsageError(`${setting} is too large`)

  if (mode === 'revision') {
    if (count === undefined)
      throw new UsageError(`${setting}: with --auto-compaction-mode revision, a number of revisions is expected`)
    return count === 0 ? undefined : { mode, revisions: count }
  }

  const periodMs = count === undefined ? parsePeriod(retention, setting) : count * hourMs
  if (periodMs === 0) return undefined
  if (periodMs < shortestPeriodMs) throw new UsageError(`${setting}: at least 1s is expected, or 0 for no compaction`)
  return { mode: 'periodic', periodMs }
}

/** Parses a duration to milliseconds. An error message begins with `setting`. */
function parsePeriod(text: string, setting: string): number {
  try {
    return parseTime(text)
  } catch (error) {
    throw new UsageError(`${setting}: ${messageOf(error)}, or a number of hours`)
  }
}
