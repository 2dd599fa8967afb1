import { Call, textOf } from './timeline.ts'
import type { Note, TimelineEntry } from './timeline.ts'

/** One line of a printed timeline: an entry whose text has been formatted. */
export interface Line extends Note {
  readonly text: string
  /** The method of a call. Only the line with the call's result has it, so that each call is counted once. */
  readonly method?: string
}

/** A faster call gets one line, at the time of its result. */
const slowCallMs = 250
const charactersMax = 240

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`
}

/** Keeps a user's text on its line, and keeps it from controlling the terminal. */
export function escaped(text: string): string {
  return text.replaceAll(/\p{Cc}/gu, (character) =>
    character === '\n' ? '\\n' : `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`,
  )
}

export function shortened(text: string, length: number = charactersMax): string {
  return text.length > length ? `${text.slice(0, length)}…` : text
}

/**
 * Turns the timeline's entries into lines. A call has two entries, for its beginning and its end, and one or two lines.
 */
export function linesOf(entries: readonly TimelineEntry[]): Line[] {
  const begun = new Set<Call>()

  return entries.flatMap((entry, i) => {
    if (!(entry instanceof Call)) return { ...entry, text: textOf(entry.text) }

    const isEnd = begun.delete(entry)
    if (!isEnd) begun.add(entry)

    // A request to a user's server needs a line for its beginning if anything, such as that server's work, comes before
    // its end.
    const enclosesLines = entry.request.isServedByUser === true && entries[i + 1] !== entry
    return callLine(entry, isEnd, enclosesLines) ?? []
  })
}

/**
 * The line for the beginning or, with `isEnd`, the end of a call. Returns undefined for the beginning of a quick call,
 * which needs no line of its own unless other lines come before its end (`enclosesLines`).
 */
function callLine(call: Call, isEnd: boolean, enclosesLines: boolean): Line | undefined {
  const { source, outcome, request } = call
  const isSlow = request.isStream === true || (outcome?.at ?? Infinity) - call.at >= slowCallMs
  if (!isEnd && !isSlow && !enclosesLines) return undefined

  const requestText = shortened(textOf(request.text))
  const effect = call.effect?.()
  const line = { at: call.at, source, subject: source }
  if (request.isStream === true && !isEnd) return { ...line, text: `${requestText} begins`, importance: 'incident' }
  if (outcome !== undefined && !isEnd) return { ...line, text: `${requestText} begins`, importance: 'routine' }

  // This is the end of a call, or the beginning of one that never returned.
  const result =
    outcome === undefined ? (request.partialResult?.() ?? 'never returned') : shortened(textOf(outcome.text))
  const duration = outcome !== undefined && isSlow ? ` (after ${seconds(outcome.at - call.at)})` : ''
  return {
    ...line,
    at: outcome?.at ?? call.at,
    method: request.method,
    text: `${requestText} → ${result}${duration}${effect === undefined ? '' : `; ${effect}`}`,
    importance: outcome?.hasFailed === false ? 'routine' : 'incident',
  }
}
