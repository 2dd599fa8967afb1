import { inspect } from 'node:util'
import type { Line } from './lines.ts'

/** A timeline of this length is shown in full. */
const shortLines = 50
/** The limit for a folded timeline, not counting its faults. */
const linesMax = 100
/** How many of a process's lines are shown around a fault or an incident. */
const context = { before: 2, after: 4 }

/**
 * Chooses the lines of a long timeline that most likely explain `error`. `timelineText` folds the others away. Every
 * fault is shown. Each rule below then nominates lines, and earlier rules come first if there is no space for all. An
 * incident is an unusual event, such as a failed call or an election.
 */
export function linesToShow(lines: readonly Line[], error: unknown): Set<Line> {
  if (lines.length <= shortLines) return new Set(lines)

  const having = (wanted: Line['importance']): Line[] => lines.filter(({ importance }) => importance === wanted)
  const faults = having('fault')
  // A retry loop repeats one failure many times, so only the first and last two of each shape are kept.
  const incidents = groupBy(having('incident'), shapeOf).flatMap((same) => firstAndLast(same, 2))
  const bySource = groupBy(lines, ({ source }) => source)
  const calls = lines.filter(({ method }) => method !== undefined)
  // The first and last call of each kind show what the program normally does.
  const typicalCalls = groupBy(calls, ({ source, method }) => `${source} ${method}`).flatMap((same) =>
    firstAndLast(same, 1),
  )

  const rules = [
    lines.slice(-5),
    mentioned(lines, error),
    firstAndLast(incidents, 15),
    having('log').slice(-15),
    firstAndLast(typicalCalls, 10),
    ...[...firstAndLast(faults, 20), ...firstAndLast(incidents, 15)].map((line) => around(lines, line)),
    bySource.flatMap((same) => same.slice(-2)),
    having('log').slice(-60).toReversed(),
    having('output').slice(-10),
  ]

  const shown = new Set(faults)
  for (const line of rules.flat()) if (shown.size < faults.length + linesMax) shown.add(line)
  return shown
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

/** Lines have the same shape if they differ only in their values. */
function shapeOf({ source, text }: Line): string {
  const stringsAndNumberedWords = /"(?:[^"\\]|\\.)*"|\b[a-z]*\d\w*/g
  return `${source} ${text.replaceAll(stringsAndNumberedWords, '')}`
}

/** What the process that the line concerns did before and after it, and the next thing that anybody did. */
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

/** The words in a text or in a printed value. `job-17` and `queue/1` each count as one word. */
function wordsIn(value: unknown): Set<string> {
  const text = typeof value === 'string' ? value : inspect(value, { depth: 4, maxArrayLength: 10_000 })
  return new Set(text.match(/[\p{L}\d_]+(?:[-/.][\p{L}\d_]+)*/gu))
}

/** The lines with a key or a value that the error names, or in which a failed assertion's two sides differ. */
function mentioned(lines: readonly Line[], error: unknown): Line[] {
  const {
    message = error,
    actual,
    expected,
  } = Object(error) as Partial<Record<'message' | 'actual' | 'expected', unknown>>

  const actualWords = wordsIn(actual)
  const expectedWords = wordsIn(expected)
  const differing = [...actualWords, ...expectedWords].filter(
    (word) => actualWords.has(word) !== expectedWords.has(word),
  )

  // If an assertion's sides differ, use only the first line of its message. The rest is a diff, which also names values
  // that are right.
  const named = wordsIn(differing.length > 0 ? String(message).split('\n', 1).join() : message)
  const words = [...differing.slice(0, 3), ...named].slice(0, 50)
  const linesByWord = words.map((word) => linesWith(lines, word))

  // A value leads to its key, which is the first quoted text in its line, and so to the deletion of that key.
  const keys = linesByWord.flatMap(([first]) => /"[^"]+"/.exec(first?.text ?? '')?.[0] ?? [])
  const linesByKey = keys.map((key) => lines.filter(({ text }) => text.includes(key)))

  // Rare words come first, and a frequent one contributes only its last lines.
  const groups = [...linesByWord, ...linesByKey].toSorted((a, b) => a.length - b.length)
  return groups.flatMap((group) => (group.length <= 12 ? group : group.slice(-4))).slice(0, 30)
}

function linesWith(lines: readonly Line[], word: string): Line[] {
  // Ordinary words and small numbers would match by chance, so they count only as a whole quoted value.
  const isName = /\p{L}/u.test(word) && /[-/_\d]/.test(word)
  if (!isName) return lines.filter(({ text }) => text.includes(`"${word}"`))

  const wholeWord = new RegExp(`(?<![\\w-])${word.replaceAll('.', '\\.')}(?![\\w-])`)
  return lines.filter(({ text }) => wholeWord.test(text))
}
