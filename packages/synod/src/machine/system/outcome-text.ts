/**
 * Turns a command's outcome into one line of text and back. The tables of idempotency keys and clients store it so.
 *
 * | Outcome | Text |
 * |---|---|
 * | The result undefined | Empty |
 * | Any other result | The encoded value |
 * | A rejection, a refusal or a forgotten result | `!` and the encoded outcome |
 *
 * @module
 */
import { isShortPlain } from '../plain-value.ts'
import { writtenAnswerMax, type Outcome } from '../sessions.ts'
import { decodeValue, encodeValue, isShortValue } from '../values.ts'

/** How a table of outcomes gets a call's outcome from `MachineState`. Both methods may throw `Postponed`. */
export interface Attempt {
  /** Runs the command of a call that has no outcome yet. */
  apply(): Outcome
  /** Counts a stored outcome or a refusal as a command, and returns the outcome to report. */
  conclude(outcome: Outcome): Outcome
}

/** The text for a command that was applied, but whose result was not stored. */
const forgotten = '!{"type":"forgotten"}'

/** A result that is longer than `writtenAnswerMax` is written as `forgotten`. */
export function outcomeText(outcome: Outcome): string {
  if (outcome.type !== 'answer') return `!${encodeValue(shortened(outcome), 'outcome')}`

  const { answer } = outcome
  if (answer === undefined) return ''

  try {
    // For plain JSON values, `JSON.stringify` gives the same text as `encodeValue`.
    if (isShortPlain(answer, writtenAnswerMax)) return JSON.stringify(answer)
    return isShortValue(answer, writtenAnswerMax) ? encodeValue(answer, 'result') : forgotten
  } catch {
    // A getter in the result has thrown. The command is already applied, and this error must not stop every member.
    return forgotten
  }
}

/** Like `outcomeText`, but keeps a result of any length. Throws if it cannot be encoded. */
export function answerText(answer: unknown): string {
  return answer === undefined ? '' : encodeValue(answer, 'result')
}

/** Cuts the name and the message of a thrown error to the length that may be stored. */
function shortened(outcome: Outcome): Outcome {
  return outcome.type === 'thrown'
    ? { ...outcome, name: shortText(outcome.name), message: shortText(outcome.message) }
    : outcome
}

/** The value may not be a string, because a program can assign anything to the fields of an error. */
function shortText(value: unknown): string {
  return typeof value === 'string' ? value.slice(0, writtenAnswerMax) : ''
}

export function parseOutcome(text: string): Outcome {
  if (text.startsWith('!')) return decodeValue(text.slice(1)) as Outcome
  return { type: 'answer', answer: text === '' ? undefined : decodeValue(text), strict: true }
}
