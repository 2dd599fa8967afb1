/**
 * Encodes the outcomes of the calls in a client's batch under PBFT. The client compares the responses of several
 * members, so the texts must be equal on all correct ones. `parseOutcome` reads them.
 *
 * @module
 */
import { Rejected, type RejectedDetail } from '../../core/index.ts'
import type { Outcome, Thrown } from '../sessions.ts'
import { answerText, outcomeText } from '../system/outcome-text.ts'
import { rejectionOf } from '../thrown.ts'

/** Stands for an outcome that the member does not know, or cannot send. */
export const missingOutcome: string = outcomeText({ type: 'forgotten' })

/** The total length of a batch's outcomes. A response to a client can hold a little more. */
export const outcomesLengthMax: number = 19 * 2 ** 20

/** Encodes outcomes until they exceed `outcomesLengthMax`. The remaining ones become `missingOutcome`. */
export function outcomeTexts(outcomes: readonly Outcome[]): string[] {
  let lengthLeft = outcomesLengthMax

  return outcomes.map((outcome) => {
    const text = lengthLeft > 0 ? wholeText(outcome) : missingOutcome
    lengthLeft -= text.length
    return lengthLeft >= 0 ? text : missingOutcome
  })
}

/** Unlike `outcomeText`, this keeps a result of any length. */
function wholeText(outcome: Outcome): string {
  if (outcome.type !== 'answer') return outcomeText(outcome)

  try {
    return answerText(outcome.answer)
  } catch {
    // The command is already applied, so its caller can only be told that the result is missing.
    return missingOutcome
  }
}

/** A name that no error of a user's code is likely to have. */
const refusalName = 'SynodRefusal'

/** Wraps Synod's refusal of a call, so that it is stored like an error of the command. `rejectionOfCall` unwraps it. */
export function asThrowable({ message, detail }: Rejected): Error {
  const { code, ...data } = detail
  return Object.assign(new Error(message), { name: refusalName, code, data })
}

/** Creates the caller's error for a call that has thrown, or that Synod has refused. */
export function rejectionOfCall(thrown: Thrown): Rejected {
  const rejection = rejectionOf(thrown)
  const { detail } = rejection
  if (thrown.name !== refusalName || detail.code !== 'thrown') return rejection

  // The data is missing only if it was too long to store, which happens with the issues of an invalid input.
  const fields = detail.data ?? { issues: [] }
  return new Rejected(thrown.message, { ...fields, code: detail.errorCode } as RejectedDetail)
}
