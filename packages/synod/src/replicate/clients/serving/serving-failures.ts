import { messageOf, Rejected, Unknown, type Failure } from '../../../core/index.ts'
import type { Limits } from './limits.ts'
import { valueLengthMax, type Request } from '../messages.ts'

// The failures that a member's connection itself reports to a client: a call exceeds a limit, or ends unexpectedly.

/** Returns a rejection if an input would take too much of the heap. `inputSize` is its size once it is decoded. */
export function rejectionIfTooLarge(inputSize: number, limits: Limits): Rejected | undefined {
  const limit = limits.oneDecodedInput
  if (inputSize <= limit) return undefined
  return new Rejected(
    `the decoded input would take more than ${Math.floor(limit / 2 ** 20)} MiB, a quarter of the member's heap: ` +
      'split it into smaller ones, or give the members a larger heap with --max-old-space-size',
    { code: 'too-large' },
  )
}

export function overloaded(): Rejected {
  return new Rejected('the member has too many calls in flight', { code: 'overloaded' })
}

export class TooLong extends Error {
  override readonly message: string = `the response exceeds the limit of ${valueLengthMax / 2 ** 20} MiB`
}

/** Returns the encoded response, or throws `TooLong` if it does not fit into a message. */
export function withinLimit(text: string): string {
  if (text.length > valueLengthMax) throw new TooLong()
  return text
}

/**
 * Turns an unexpected error, or a result that cannot be sent, into a failure for the client. A command or an
 * administrative call may have taken effect before the error, so its outcome is `Unknown`. A read is simply rejected.
 */
export function unexpectedFailure({ type }: Request, error: unknown): Failure {
  const message = messageOf(error)
  if (type === 'command' || type === 'admin') return new Unknown(message, { code: 'forgotten' }, error)
  return new Rejected(message, { code: error instanceof TooLong ? 'too-large' : 'thrown' }, error)
}
