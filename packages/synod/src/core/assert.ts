import { recognizeInAllCopies } from './copies.ts'

/** Thrown when an internal invariant is broken. It indicates a bug, and halts the node. */
export class AssertionFailed extends Error {
  static {
    recognizeInAllCopies(this, 'AssertionFailed')
  }

  override readonly name = 'AssertionFailed'
}

/**
 * Throws `AssertionFailed` if the condition is false. `claim` states what should have been true, and becomes the
 * error's message. Use this for invariants, not for errors that a caller can cause.
 *
 * An argument is evaluated even if the assertion holds. So on a hot path, write `if (isBroken) assert(false, claim)`
 * when the claim is a formatted string: formatting it costs more than the test.
 */
export function assert(condition: boolean, claim: string): asserts condition {
  if (!condition) throw new AssertionFailed(claim)
}

/** Returns `value`, or throws `AssertionFailed` with the message `claim` if it is undefined. */
export function present<T>(value: T | undefined, claim: string): T {
  if (value === undefined) throw new AssertionFailed(claim)
  return value
}
