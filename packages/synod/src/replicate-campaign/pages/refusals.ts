/**
 * The errors that Synod may give in place of plain SQLite's result. A statement that gets one must have no effect.
 *
 * @module
 */
import type { SqlOutcome } from '../../sqlite/interactive/contract.ts'

/** The statement needs a temporary object that went with an earlier connection. */
export function isLostObject(outcome: SqlOutcome): boolean {
  return outcome.type === 'failure' && /^the temporary object \S+ is lost/.test(outcome.message)
}

export function isTooLarge(outcome: SqlOutcome): boolean {
  return outcome.type === 'failure' && outcome.message.startsWith('the result is larger than')
}
