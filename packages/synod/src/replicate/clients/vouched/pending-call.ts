import { Rejected, Unknown, type Failure } from '../../../core/index.ts'
import { rejectionOfCall } from '../../../machine/signed/outcomes.ts'
import { parseOutcome } from '../../../machine/system/outcome-text.ts'
import type { Call } from '../calling/call.ts'

/**
 * A command or a query of a client that trusts no single member, until its caller has a response. Up to f members may
 * be faulty, so an outcome is proven only when f + 1 members have signed it.
 */
export class PendingCall {
  /** The encoded `[name, input]`. */
  readonly text: string
  /** The deadline, by `performance.now()`. */
  readonly until: number
  /** Set once a command has been sent in a signed batch. From then on, any member can have it applied. */
  isSigned = false
  /** Whether the caller has its response. */
  isSettled = false
  /** How often correct members have given different results for this query. The client gives up after a few times. */
  splits = 0
  private readonly resolve: Call['resolve']
  private readonly reject: Call['reject']
  /** Removes the listener from the caller's signal. */
  private stopListening: (() => void) | undefined

  constructor(text: string, until: number, resolve: Call['resolve'], reject: Call['reject']) {
    this.text = text
    this.until = until
    this.resolve = resolve
    this.reject = reject
  }

  failOnAbort(signal: AbortSignal): void {
    const abort = (): void => this.fail(new Rejected('the signal was aborted', { code: 'aborted' }, signal.reason))
    if (signal.aborted) return abort()

    signal.addEventListener('abort', abort)
    this.stopListening = () => signal.removeEventListener('abort', abort)
  }

  /** Settles the call with a proven outcome: the result of the command or query, or the error that it has thrown. */
  conclude(text: string): void {
    const outcome = parseOutcome(text)

    this.settle()
    if (outcome.type === 'thrown') this.reject(rejectionOfCall(outcome))
    else this.resolve(outcome.type === 'answer' ? outcome.answer : undefined)
  }

  /**
   * Settles the call without a proven outcome, for example after a timeout. A signed command may still be applied, so
   * for such a command a `Rejected` failure becomes `Unknown`.
   */
  fail(failure: Failure): void {
    if (this.isSettled) return

    this.settle()
    this.reject(this.isSigned && failure instanceof Rejected ? asUnknown(failure) : failure)
  }

  private settle(): void {
    this.isSettled = true
    this.stopListening?.()
  }
}

function asUnknown({ message, detail, cause }: Rejected): Unknown {
  // If the caller has aborted the call or closed the client, the code says so. Any other failure means that the client
  // has stopped waiting for the proof.
  const code = detail.code === 'aborted' || detail.code === 'stopping' ? detail.code : 'timeout'
  return new Unknown(`the command may have been applied, or may still be: ${message}`, { code }, cause)
}
