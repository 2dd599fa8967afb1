import type { Digest } from '../log/operations.ts'

// Decides when a digest is due, and keeps the reports.

/** When members next compare their states, and the digests that they have reported. It is the same on every member. */
export interface DigestSchedule {
  /** The command count at which the next digest is due. */
  next: number
  /** The reports for the two newest indexes, in log order. */
  reports: readonly Digest[]
}

/** Maximum number of commands between two digests, unless the state is large. */
const commandsBetween = 1000
/**
 * A digest reads the whole state, so a large state is compared less often: at most once per `length / lengthPerCommand`
 * commands. For a state of a million characters, that is once in 10,000 commands.
 */
const lengthPerCommand = 100

/**
 * Returns whether a digest is due after this many commands, and if so advances the schedule. The interval doubles up to
 * `commandsBetween`, so the first digests come early, when most bugs show up.
 */
export function advanceIfDue(schedule: DigestSchedule, commands: number): boolean {
  if (commands < schedule.next) return false

  schedule.next = commands + Math.min(commands, commandsBetween)
  return true
}

/**
 * Records the digest that a member has reported for a log index. `commands` is the number of commands that the cluster
 * has applied so far.
 */
export function addReport(schedule: DigestSchedule, report: Digest, commands: number): void {
  const { reports } = schedule
  // Only a member's first report for an index counts. After a restart, it may compute a different digest there.
  if (reports.some(({ member, index }) => member === report.member && index === report.index)) return

  // Only the reports for the two newest indexes are kept, so a report for an older index is ignored.
  const newestFirst = [...new Set(reports.map(({ index }) => index))].toSorted((a, b) => b - a)
  const secondNewest = newestFirst[1]
  if (secondNewest !== undefined && report.index < secondNewest) return

  let keptIndexes = newestFirst
  const isFirstForItsIndex = !newestFirst.includes(report.index)
  if (isFirstForItsIndex) {
    // The new index displaces the older of the two.
    keptIndexes = [report.index, ...newestFirst].slice(0, 2)

    // The larger the state, the later the next digest is due.
    const serializedStateLength = report.length
    schedule.next = Math.max(schedule.next, commands + Math.ceil(serializedStateLength / lengthPerCommand))
  }

  schedule.reports = [...reports.filter(({ index }) => keptIndexes.includes(index)), report]
}
