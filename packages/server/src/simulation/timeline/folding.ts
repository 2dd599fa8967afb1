import type { Line } from './lines.ts'
import { relatedToError } from './related-lines.ts'

// The timeline of a failed simulation can have thousands of lines. This file chooses those that most likely explain the
// failure, and the report folds the others away.
//
// Each line has an `importance`. A `fault` is something that the simulator has injected. An `incident` is an unusual
// event, such as a failed call or an election. A `log` line is from the test's `world.log`, and `output` is what a
// process has printed.

/** A timeline of up to this length is shown in full. */
const shortLines = 50
/** The limit for a folded timeline, not counting its faults. */
const linesMax = 100
/** How many of a process's lines are shown around a fault or an incident. */
const context = { before: 2, after: 4 }

/** Returns all faults, and up to `linesMax` other lines. `error` is what the simulation has failed with. */
export function linesToShow(lines: readonly Line[], error: unknown): Set<Line> {
  if (lines.length <= shortLines) return new Set(lines)

  const having = (wanted: Line['importance']): Line[] => lines.filter(({ importance }) => importance === wanted)
  const faults = having('fault')
  const logs = having('log')
  const incidents = firstAndLast(withoutRepetitions(having('incident')), 15)

  // From the most useful to the least. The numbers only keep one kind from using up all the space.
  const candidates = [
    // How the run ended.
    lines.slice(-5),
    relatedToError(lines, error),
    incidents,
    logs.slice(-15),
    firstAndLast(typicalCalls(lines), 10),
    // What led up to each fault or incident, and what followed.
    ...[...firstAndLast(faults, 20), ...incidents].map((line) => around(lines, line)),
    // What each process did last.
    groupBy(lines, ({ source }) => source).flatMap((ofSource) => ofSource.slice(-2)),
    // More of the log, newest first.
    logs.slice(-60).toReversed(),
    having('output').slice(-10),
  ]

  const shown = new Set(faults)
  for (const line of candidates.flat()) if (shown.size < faults.length + linesMax) shown.add(line)
  return shown
}

/** A retry loop repeats one failure many times. This keeps only the first two and the last two of each such series. */
function withoutRepetitions(incidents: readonly Line[]): Line[] {
  return groupBy(incidents, shapeOf).flatMap((series) => firstAndLast(series, 2))
}

/** Each process's first and last call of each method. They show what the program normally does. */
function typicalCalls(lines: readonly Line[]): Line[] {
  const calls = lines.filter(({ method }) => method !== undefined)
  return groupBy(calls, ({ source, method }) => `${source} ${method}`).flatMap((series) => firstAndLast(series, 1))
}

export function groupBy(lines: readonly Line[], keyOf: (line: Line) => unknown): Line[][] {
  const groups = new Map<unknown, Line[]>()
  for (const line of lines) {
    const key = keyOf(line)
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [line])
    else group.push(line)
  }
  return [...groups.values()]
}

function firstAndLast(lines: readonly Line[], count: number): readonly Line[] {
  return lines.length <= 2 * count ? lines : [...lines.slice(0, count), ...lines.slice(-count)]
}

/** The line without its quoted strings and numbers. `put("a") → revision 4` and `put("b") → revision 9` are alike. */
function shapeOf({ source, text }: Line): string {
  const stringsAndNumberedWords = /"(?:[^"\\]|\\.)*"|\b[a-z]*\d\w*/g
  return `${source} ${text.replaceAll(stringsAndNumberedWords, '')}`
}

/** The nearest lines of the process that `line` concerns, before and after it, and the next line of any process. */
function around(lines: readonly Line[], line: Line): Line[] {
  const index = lines.indexOf(line)
  const isOfSubject = ({ source }: Line): boolean => source === line.subject
  const later = lines.slice(index + 1)
  return [
    ...lines.slice(0, index).filter(isOfSubject).slice(-context.before),
    ...later.filter(isOfSubject).slice(0, context.after),
    ...later.slice(0, 1),
  ]
}
