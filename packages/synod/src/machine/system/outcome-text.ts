/**
 * Turns a command's outcome into one line of text and back. Outcomes are stored in this form for idempotency keys and
 * for clients, so that a repeated call gets the first outcome. In the code, a command's result is called its `answer`.
 *
 * | Outcome | Text |
 * |---|---|
 * | The result undefined | Empty |
 * | Any other result | The encoded value |
 * | The command threw, Synod refused it, or its result was not kept | `!` and the encoded `Outcome` |
 *
 * @module
 */
import { isShortPlain } from '../values/plain-value.ts'
import type { Outcome } from '../values/outcome.ts'
import { writtenAnswerMax } from '../apply/sessions.ts'
import { decodeValue, encodeValue, isShortValue } from '../values/values.ts'

/**
 * The two ways to finish a call. The tables that store these texts, one for idempotency keys and one for clients, look
 * the call up and then use one of them. Either method may throw `Postponed`, which means that nothing has changed, and
 * that the call will be attempted again.
 */
export interface Attempt {
  /** Runs the command of a call that has no outcome yet. */
  apply(): Outcome
  /**
   * Finishes the call with a stored outcome or a refusal, without running its command. The state's count of commands
   * still goes up. Returns the outcome to report.
   */
  conclude(outcome: Outcome): Outcome
}

/** The text for a command that was applied, but whose result was not stored. */
const forgotten = '!{"type":"forgotten"}'

/** Returns the text to store. A result of more than `writtenAnswerMax` characters is stored as `forgotten`. */
export function outcomeText(outcome: Outcome): string {
  if (outcome.type !== 'answer') return `!${encodeValue(shortened(outcome), 'outcome')}`

  const { answer } = outcome
  if (answer === undefined) return ''

  try {
    // A fast path. For plain JSON values, `JSON.stringify` gives the same text as `encodeValue`.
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

  // `strict` says that the result may contain values beyond JSON, as anything from `decodeValue` may.
  return { type: 'answer', answer: text === '' ? undefined : decodeValue(text), strict: true }
}
