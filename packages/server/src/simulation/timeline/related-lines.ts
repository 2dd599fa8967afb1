import { inspect } from 'node:util'
import type { Line } from './lines.ts'

// Searches the timeline of a failed simulation for the lines that mention what the error mentions, so that the report
// keeps them when it folds other lines away.

/** These limits only keep the search quick and its result short. */
const limits = { differingWords: 3, words: 50, lines: 30 }
/** A word with more lines than this is frequent. Only its last `linesPerFrequentWord` lines are used. */
const rareWordLinesMax = 12
const linesPerFrequentWord = 4

/** The words in a text or in a printed value. `job-17` and `queue/1` each count as one word. */
function wordsIn(value: unknown): Set<string> {
  const text = typeof value === 'string' ? value : inspect(value, { depth: 4, maxArrayLength: 10_000 })
  return new Set(text.match(/[\p{L}\d_]+(?:[-/.][\p{L}\d_]+)*/gu))
}

/** The lines that contain a word from the error, and the lines about the same keys of the store. */
export function relatedToError(lines: readonly Line[], error: unknown): Line[] {
  const linesByWord = wordsOfError(error).map((word) => linesWith(lines, word))

  // Suppose that the error names a missing value. The line that wrote the value has its key, as the first quoted text.
  // The line that deleted it has only the key. So we also search for the key in each word's first line.
  const keys = linesByWord.map(firstQuotedText).filter((key) => key !== undefined)
  const linesByKey = keys.map((key) => lines.filter(({ text }) => text.includes(key)))

  // A rare word says more than a frequent one, so rare words come first.
  const groups = [...linesByWord, ...linesByKey].toSorted((a, b) => a.length - b.length)
  const related = groups.flatMap((group) =>
    group.length <= rareWordLinesMax ? group : group.slice(-linesPerFrequentWord),
  )
  return related.slice(0, limits.lines)
}

/** The first quoted text in the first of the lines, with its quotes. */
function firstQuotedText([first]: readonly Line[]): string | undefined {
  return first === undefined ? undefined : /"[^"]+"/.exec(first.text)?.[0]
}

/** The fields of a failed assertion. Other errors have only a message, and a thrown value may have none of them. */
type ErrorFields = Partial<Record<'message' | 'actual' | 'expected', unknown>>

/** The words to search for: a few in which the two sides of an assertion differ, and then those of the message. */
function wordsOfError(error: unknown): string[] {
  const { message = error, actual, expected } = Object(error) as ErrorFields

  const actualWords = wordsIn(actual)
  const expectedWords = wordsIn(expected)
  const differing = [...actualWords, ...expectedWords].filter(
    (word) => actualWords.has(word) !== expectedWords.has(word),
  )

  // If the sides differ, use only the message's first line. The rest is a diff, which also names values that are right.
  const relevantMessage = differing.length > 0 ? String(message).split('\n')[0] : message
  return [...differing.slice(0, limits.differingWords), ...wordsIn(relevantMessage)].slice(0, limits.words)
}

/**
 * The lines that contain a word. A distinctive name such as `job-17` counts anywhere. An ordinary word or a number
 * would often match by chance, so it counts only as a whole quoted string.
 */
function linesWith(lines: readonly Line[], word: string): Line[] {
  const hasLetter = /\p{L}/u.test(word)
  const isDistinctive = hasLetter && /[-/_\d]/.test(word)
  if (!isDistinctive) return lines.filter(({ text }) => text.includes(`"${word}"`))

  const wholeWord = new RegExp(`(?<![\\w-])${word.replaceAll('.', '\\.')}(?![\\w-])`)
  return lines.filter(({ text }) => wholeWord.test(text))
}
