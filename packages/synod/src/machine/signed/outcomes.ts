/**
 * Encodes the outcomes of the calls in a client's batch under PBFT. The client compares the responses of several
 * members, so the texts must be equal on all correct ones. `parseOutcome` reads them.
 *
 * @module
 */
import { Rejected, type RejectedDetail } from '../../core/index.ts'
import type { Outcome, Thrown } from '../values/outcome.ts'
import { answerText, outcomeText } from '../system/outcome-text.ts'
import { rejectionOf } from '../values/thrown.ts'

/** Stands for an outcome that the member does not know, or cannot send. */
export const missingOutcome: string = outcomeText({ type: 'forgotten' })

/** The maximum total length of a batch's outcomes. A response to a client can hold a little more. */
export const outcomesLengthMax: number = 19 * 2 ** 20

/** Encodes outcomes until they exceed `outcomesLengthMax`. The remaining ones become `missingOutcome`. */
export function outcomeTexts(outcomes: readonly Outcome[]): string[] {
  let lengthLeft = outcomesLengthMax

  return outcomes.map((outcome) => {
    if (lengthLeft <= 0) return missingOutcome

    const text = wholeText(outcome)
    lengthLeft -= text.length
    return lengthLeft >= 0 ? text : missingOutcome
  })
}

/** Like `outcomeText`, except that it keeps a command's result (an `answer`) even if that is long. */
function wholeText(outcome: Outcome): string {
  if (outcome.type !== 'answer') return outcomeText(outcome)

  try {
    return answerText(outcome.answer)
  } catch {
    // The result cannot be encoded. The command is already applied, so its caller is told that the result is missing.
    return missingOutcome
  }
}

/** Marks the errors of `asThrowable`. No error of a user's code is likely to have this name. */
const refusalName = 'SynodRefusal'

/**
 * Synod itself may refuse a call, for example for an invalid input. This wraps the refusal in an ordinary error, so
 * that it can be stored and sent like an error that the command has thrown. `rejectionOfCall` unwraps it.
 */
export function asThrowable({ message, detail }: Rejected): Error {
  const { code, ...data } = detail
  return Object.assign(new Error(message), { name: refusalName, code, data })
}

/** Creates the caller's error for a call that has thrown, or that Synod has refused. */
export function rejectionOfCall(thrown: Thrown): Rejected {
  // `rejectionOf` always gives the code `thrown`, so the test for that below only narrows the type. It puts the thrown
  // error's own `code` and `data` into `detail.errorCode` and `detail.data`.
  const rejection = rejectionOf(thrown)
  const { detail } = rejection
  if (thrown.name !== refusalName || detail.code !== 'thrown') return rejection

  // This is a refusal, so undo `asThrowable`. Its `data` is missing if it was too long to store. That happens only to
  // the list of `issues` for an invalid input, so an empty list takes its place.
  const fields = detail.data ?? { issues: [] }
  return new Rejected(thrown.message, { ...fields, code: detail.errorCode } as RejectedDetail)
}
