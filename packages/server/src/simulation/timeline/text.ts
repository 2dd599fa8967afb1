import { counted } from 'synod/internal/simulator'
import { scenarioHost } from '../os/speeds.ts'
import type { Run } from '../run.ts'
import { groupBy, linesToShow } from './folding.ts'
import { escaped, linesOf, seconds } from './lines.ts'
import type { Line } from './lines.ts'
import { someOf } from './sketch.ts'

// Prints the timeline of a simulation, in three columns: the time, the process, and what has happened.

const timeWidth = 11
/** Folding replaces lines with a summary line, which is not worthwhile for this many or fewer. */
const unfoldedGapMax = 2

/** All lines of the run. If the run has failed, a last line with the text `ending` is added for the failed process. */
function allLines({ timeline, failure, duration }: Run, ending = 'failed'): Line[] {
  const lines = linesOf(timeline)
  if (failure === undefined) return lines

  // A failure that belongs to no process is attributed to the test's main function.
  const source = failure.process ?? scenarioHost
  lines.push({ at: duration, source, subject: source, text: ending, importance: 'incident' })
  return lines
}

/** Returns a function that formats a line in columns that are wide enough for all of the lines. */
function formatterOf(lines: readonly Line[]): (line: Line) => string {
  const width = lines.reduce((widest, { source }) => Math.max(widest, source.length), 0)
  return ({ at, source, text }) => `${seconds(at).padStart(timeWidth)}  ${source.padEnd(width)}  ${escaped(text)}`
}

/**
 * The lines by which two runs of one seed are compared, to check that they are the same. What the processes have
 * printed is left out, because a library may print a warning only the first time.
 */
export function timelineLines(run: Run): string[] {
  const lines = allLines(run).filter(({ importance }) => importance !== 'output')
  return lines.map(formatterOf(lines))
}

/**
 * The timeline as a failure's report shows it, with a heading. Unless the test has asked for the full timeline, the
 * unimportant lines are folded. `ending` is the text of a failed run's last line.
 */
export function timelineText(run: Run, ending?: string): string {
  const lines = allLines(run, ending)
  const important = run.hasFullTimeline === true ? new Set(lines) : linesToShow(lines, run.failure?.error)
  const { texts, foldedCount } = fold(lines, important)

  // Only `simulateCluster` has this option. For other runs `hasFullTimeline` is undefined, and we give no hint.
  const hint = run.hasFullTimeline === false ? "; the option timeline: 'full' shows all" : ''
  const heading =
    foldedCount === 0 ? 'Timeline:' : `Timeline (${foldedCount} of ${lines.length} lines are folded${hint}):`

  // If the run has reached its time limit, `waits` says what each process was waiting for.
  const waits =
    run.waits.length === 0 ? [] : ['', 'At the time limit:', ...run.waits.map((wait) => `  ${escaped(wait)}`)]
  return [heading, ...texts, ...waits].join('\n')
}

/**
 * Formats the important lines, and replaces each longer gap between them with a summary. The last line is always
 * important, so no gap is left over at the end.
 */
function fold(lines: readonly Line[], important: ReadonlySet<Line>): { texts: string[]; foldedCount: number } {
  const format = formatterOf(lines)
  const texts: string[] = []
  let foldedCount = 0
  // The unimportant lines since the last important one.
  let gap: Line[] = []

  for (const line of lines) {
    if (!important.has(line)) {
      gap.push(line)
      continue
    }

    if (gap.length <= unfoldedGapMax) {
      texts.push(...gap.map(format))
    } else {
      texts.push(`${'…'.padStart(timeWidth)}  ${summaryOf(gap)}`)
      foldedCount += gap.length
    }
    gap = []
    texts.push(format(line))
  }

  return { texts, foldedCount }
}

/** Summarizes folded lines by counting their calls, as in `12 lines: worker put ×9 (2 failed), worker get ×3`. */
function summaryOf(lines: readonly Line[]): string {
  const calls = lines.filter(({ method }) => method !== undefined)

  const counts = groupBy(calls, ({ source, method }) => `${source} ${method}`).map((same) => {
    // The line of a failed call is marked as an incident.
    const failed = same.filter(({ importance }) => importance === 'incident').length
    const failures = failed > 0 ? ` (${failed} failed)` : ''
    return `${same[0]?.source} ${same[0]?.method} ×${same.length}${failures}`
  })

  const callCounts = counts.length > 0 ? `: ${someOf(counts)}` : ''
  return escaped(`${counted(lines.length, 'line')}${callCounts}`)
}
