import { Rejected, Unknown, type Failure } from '../../../core/index.ts'
import { rejectionOfCall } from '../../../machine/signed/outcomes.ts'
import { parseOutcome } from '../../../machine/system/outcome-text.ts'
import type { Call } from '../call.ts'

/** A command or a query of a `VouchedClient`, until its caller has a response. */
export class PendingCall {
  /** The encoded `[name, input]`. */
  readonly text: string
  /** The deadline, by `performance.now()`. */
  readonly until: number
  /** Set once a command has been sent in a signed batch. From then on, any member can have it applied. */
  isSigned = false
  isSettled = false
  /** How often correct members have given different results for this query. */
  splits = 0
  private readonly resolve: Call['resolve']
  private readonly reject: Call['reject']
  private stopListening: (() => void) | undefined

  constructor(text: string, until: number, resolve: Call['resolve'], reject: Call['reject']) {
    this.text = text
    this.until = until
    this.resolve = resolve
    this.reject = reject
  }

  abortWith(signal: AbortSignal): void {
    const abort = (): void => this.fail(new Rejected('the signal was aborted', { code: 'aborted' }, signal.reason))
    if (signal.aborted) return abort()

    signal.addEventListener('abort', abort)
    this.stopListening = () => signal.removeEventListener('abort', abort)
  }

  /** Settles the call with an outcome that f + 1 members have signed. Only this can make a signed command `Rejected`. */
  conclude(text: string): void {
    const outcome = parseOutcome(text)

    this.settle()
    if (outcome.type === 'thrown') this.reject(rejectionOfCall(outcome))
    else this.resolve(outcome.type === 'answer' ? outcome.answer : undefined)
  }

  /** Settles the call without a proven outcome. For a signed command, a rejection therefore becomes `Unknown`. */
  fail(failure: Failure): void {
    if (this.isSettled) return

    this.settle()
    this.reject(this.isSigned && failure instanceof Rejected ? inDoubt(failure) : failure)
  }

  private settle(): void {
    this.isSettled = true
    this.stopListening?.()
  }
}

function inDoubt({ message, detail, cause }: Rejected): Unknown {
  const code = detail.code === 'aborted' || detail.code === 'stopping' ? detail.code : 'timeout'
  return new Unknown(`the command may have been applied, or may still be: ${message}`, { code }, cause)
}
