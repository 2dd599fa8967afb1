import { counted } from 'synod/internal/simulator'
import { scenarioHost } from '../os/speeds.ts'
import type { Run } from '../run.ts'
import { groupBy, linesToShow } from './folding.ts'
import { escaped, linesOf, seconds } from './lines.ts'
import type { Line } from './lines.ts'
import { someOf } from './sketch.ts'

/** The run's lines. A failed run gets a last one with the text `ending`. */
function allLines({ timeline, failure, duration }: Run, ending = 'failed'): Line[] {
  const lines = linesOf(timeline)
  const source = failure?.process ?? scenarioHost
  if (failure !== undefined) lines.push({ at: duration, source, subject: source, text: ending, importance: 'incident' })
  return lines
}

/** Returns a function that formats a line in columns that are wide enough for all of the lines. */
function formatterOf(lines: readonly Line[]): (line: Line) => string {
  const width = lines.reduce((widest, { source }) => Math.max(widest, source.length), 0)
  return ({ at, source, text }) => `${seconds(at).padStart(11)}  ${source.padEnd(width)}  ${escaped(text)}`
}

/** The lines by which two runs of a seed are compared. Output is left out: libraries print some things only once. */
export function timelineLines(run: Run): string[] {
  const lines = allLines(run).filter(({ importance }) => importance !== 'output')
  return lines.map(formatterOf(lines))
}

/**
 * The timeline for a reader, with its heading, as a failure's report shows it. Each run of more than two unimportant
 * lines is folded into one that counts them. `ending` replaces the last line of a failed run.
 */
export function timelineText(run: Run, ending?: string): string {
  const lines = allLines(run, ending)
  const format = formatterOf(lines)
  const shown = run.hasFullTimeline === true ? new Set(lines) : linesToShow(lines, run.failure?.error)

  const texts: string[] = []
  // The lines that were not chosen since the last one that was. Two or fewer are not worth folding.
  const gap: Line[] = []
  let folded = 0
  for (const line of lines) {
    if (!shown.has(line)) {
      gap.push(line)
    } else if (gap.length <= 2) {
      texts.push(...gap.splice(0).map(format), format(line))
    } else {
      folded += gap.length
      texts.push(`${'…'.padStart(11)}  ${summaryOf(gap.splice(0))}`, format(line))
    }
  }

  const hint = run.hasFullTimeline === false ? "; the option timeline: 'full' shows all" : ''
  const heading = folded === 0 ? 'Timeline:' : `Timeline (${folded} of ${lines.length} lines are folded${hint}):`
  const waits =
    run.waits.length === 0 ? [] : ['', 'At the time limit:', ...run.waits.map((wait) => `  ${escaped(wait)}`)]
  return [heading, ...texts, ...waits].join('\n')
}

/** Counts the calls among folded lines. */
function summaryOf(lines: readonly Line[]): string {
  const calls = lines.filter(({ method }) => method !== undefined)

  const counts = groupBy(calls, ({ source, method }) => `${source} ${method}`).map((same) => {
    const failed = same.filter(({ importance }) => importance === 'incident').length
    const failures = failed > 0 ? ` (${failed} failed)` : ''
    return `${same[0]?.source} ${same[0]?.method} ×${same.length}${failures}`
  })

  const callCounts = counts.length > 0 ? `: ${someOf(counts)}` : ''
  return escaped(`${counted(lines.length, 'line')}${callCounts}`)
}
