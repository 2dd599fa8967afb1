import { Call, textOf } from './timeline.ts'
import type { Note, TimelineEntry } from './timeline.ts'

// A simulation logs its events in a timeline. An entry is either a `Call` that a process has made, or a `Note` about
// something else, such as a fault. This file turns the entries into lines. An entry's text may be a function that
// formats it on demand, which `textOf` calls.

/**
 * One line of a printed timeline. Like a note, it has a time (`at`), the name to print (`source`), and the process that
 * it concerns (`subject`). Its `importance` decides whether a shortened report keeps it: `routine` lines go first.
 */
export interface Line extends Note {
  readonly text: string
  /** The method of a call. Only the line with the call's result has it, so that each call is counted once. */
  readonly method?: string
}

/** A call that takes at least this long gets a line for its beginning too. */
const slowCallMs = 250
const charactersMax = 240

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`
}

/** Escapes control characters, so that a user's text stays on one line and cannot control the terminal. */
export function escaped(text: string): string {
  return text.replaceAll(/\p{Cc}/gu, (character) =>
    character === '\n' ? '\\n' : `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`,
  )
}

export function shortened(text: string, length: number = charactersMax): string {
  return text.length > length ? `${text.slice(0, length)}…` : text
}

/**
 * A note becomes one line. A call is among the entries twice, as the same object: where it began, and where it ended.
 * Its end always becomes a line, and its beginning only if that helps the reader.
 */
export function linesOf(entries: readonly TimelineEntry[]): Line[] {
  const begun = new Set<Call>()

  return entries.flatMap((entry, i) => {
    if (!(entry instanceof Call)) return { ...entry, text: textOf(entry.text) }
    if (begun.has(entry)) {
      begun.delete(entry)
      return resultLine(entry)
    }

    begun.add(entry)
    // With `isServedByUser`, one of the test's own processes serves the request, and its work has lines too. Without a
    // line for the request's beginning, those lines would appear before the request that caused them.
    const endsAtOnce = entries[i + 1] === entry
    const enclosesServersWork = entry.request.isServedByUser === true && !endsAtOnce
    return isSlow(entry) || enclosesServersWork ? beginningLine(entry) : []
  })
}

/** A stream always counts as slow, and so does a call that never ended. */
function isSlow({ request, at, outcome }: Call): boolean {
  return request.isStream === true || (outcome?.at ?? Infinity) - at >= slowCallMs
}

function beginningLine(call: Call): Line {
  const { at, source, outcome, request } = call
  const isStream = request.isStream === true
  // A call that never ended has no second entry, so this one must say what became of it.
  if (outcome === undefined && !isStream) return resultLine(call)

  const text = `${shortened(textOf(request.text))} begins`
  return { at, source, subject: source, text, importance: isStream ? 'incident' : 'routine' }
}

function resultText({ outcome, request }: Call): string {
  if (outcome !== undefined) return shortened(textOf(outcome.text))
  return request.partialResult?.() ?? 'never returned'
}

/** For example: `put("a", "1") → Unknown: … (after 5.000 s); it changed nothing`. */
function resultLine(call: Call): Line {
  const { source, outcome, request } = call
  const requestText = shortened(textOf(request.text))

  // For a write whose caller got no result, this tells whether it was applied.
  const effect = call.effect?.()
  const effectText = effect === undefined ? '' : `; ${effect}`

  const result = resultText(call)
  const duration = outcome !== undefined && isSlow(call) ? ` (after ${seconds(outcome.at - call.at)})` : ''
  const hasSucceeded = outcome?.hasFailed === false

  return {
    at: outcome?.at ?? call.at,
    source,
    subject: source,
    method: request.method,
    text: `${requestText} → ${result}${duration}${effectText}`,
    importance: hasSucceeded ? 'routine' : 'incident',
  }
}
