import { isInstance, Malformed, type Index } from '../core/index.ts'
import type { ExtraSums } from './extra-sums.ts'
import { readOperation, type Operation } from './operations.ts'

/**
 * A message from a member to its peers that goes through the log without changing the replicated state. It is encoded
 * as a command of session 0, which never exists, so a release that does not know notes skips it. Its author is the
 * entry's origin.
 */
export type Note = VotesNote | ContentNote | CompareNote | InputsNote | ClockNote

/** Begins an entry. It is the source of `Date.now()`, `Math.random()` and their like in the entry's commands. */
export interface InputsNote {
  readonly type: 'inputs'
  /** The author's wall clock, for commands that carry no time. */
  readonly time: number
  readonly seed: string
}

/** Asks the voters for their wall clocks or, with `time`, responds to the request with this `id`. */
export interface ClockNote {
  readonly type: 'clock'
  readonly id: number
  readonly time?: number
}

/** Asks every member to report a digest of its state after this entry. */
interface CompareNote {
  readonly type: 'compare'
  /** Set if the author lacks the running checksum among its `ExtraSums`. Every member then resets its own. */
  readonly reset?: true
}

/** The author's outcomes of these commands. Commands are numbered from 1 in log order. */
export interface VotesNote {
  readonly type: 'votes'
  /** The number of voters that the author knew. */
  readonly voters: number
  readonly rejected: readonly number[]
  readonly applied: readonly number[]
}

/** Accompanies the author's digest with this `index` and `sum`. See `contentOf`. */
export interface ContentNote {
  readonly type: 'content'
  readonly index: Index
  readonly sum: number
  /** null if the state has parts that cannot be inspected. */
  readonly content: number | null
  readonly extra?: ExtraSums | undefined
}

export function noteOperation(note: Note): Operation {
  return { type: 'command', session: 0, sequence: 0, lowest: 0, text: JSON.stringify(note) }
}

/** The notes in a log entry. Skips anything malformed or unknown, which a Byzantine member or a later release may write. */
export function notesIn(operations: Uint8Array): Note[] {
  const notes: Note[] = []
  const view = new DataView(operations.buffer, operations.byteOffset, operations.byteLength)
  // An operation is its length, its kind and, for a command, its session.
  for (let at = 0; at + 13 <= operations.length;) {
    const end = at + 4 + view.getUint32(at, true)
    const note = view.getUint32(at + 5, true) === 0 ? readNote(operations.subarray(at + 4, end)) : undefined
    if (note !== undefined) notes.push(note)
    at = end
  }
  return notes
}

function readNote(bytes: Uint8Array): Note | undefined {
  try {
    const operation = readOperation(bytes)
    if (operation.type !== 'command' || (operation.key ?? operation.client) !== undefined) return undefined
    return operation.session === 0 ? parseNote(operation.text) : undefined
  } catch (error) {
    if (error instanceof Malformed) return undefined
    throw error
  }
}

/** Every entry begins with such a note, and matching it costs less than `JSON.parse`. */
const usualInputs = /^\{"type":"inputs","time":([1-9]\d{0,14}),"seed":"([\w-]*)"\}$/

/** Returns undefined if the text is malformed, or has an unknown type. */
export function parseNote(text: string): Note | undefined {
  const inputs = usualInputs.exec(text)
  if (inputs !== null) return { type: 'inputs', time: Number(inputs[1]), seed: inputs[2] ?? '' }
  try {
    const value: unknown = JSON.parse(text)
    return isNote(value) ? value : undefined
  } catch (error) {
    if (isInstance(error, SyntaxError)) return undefined
    throw error
  }
}

function isNote(value: unknown): value is Note {
  if (typeof value !== 'object' || value === null) return false
  const fields = value as Readonly<Record<string, unknown>>
  const { type, voters, rejected, applied, index, sum, content, extra = [], id, time, seed } = fields
  if (type === 'compare') return true
  if (type === 'inputs') return isIntegers([time]) && typeof seed === 'string'
  if (type === 'clock') return isIntegers(time === undefined ? [id] : [id, time])
  if (type === 'votes') return isIntegers([voters]) && isIntegers(rejected) && isIntegers(applied)
  return (
    type === 'content' &&
    Array.isArray(extra) &&
    isIntegers([index, sum, ...[content, ...(extra as unknown[])].filter((one) => one !== null)])
  )
}

function isIntegers(value: unknown): boolean {
  return Array.isArray(value) && value.every((item) => Number.isSafeInteger(item))
}
