import type { Caller, Failure } from '../../core/index.ts'
import type { ClientCall } from '../../machine/index.ts'
import { abortedBefore, abortedMeanwhile } from '../base/abort.ts'
import type { CallStats } from '../monitoring/call-stats.ts'

/** The member's own calls that have a signal count as one connection. This object stands for it. */
const ownCallsWithSignal = {}

/** One call of `Proposer.propose`, through all its attempts: its command, and the promise that its caller waits for. */
export class Proposal implements Caller {
  /** The encoded command. */
  readonly text: string
  /** The command is not sent, or sent again, after this time. */
  readonly until: number
  /** The idempotency key (`name`), and a hash of the command, which reveals a reuse of the key for another command. */
  key: { readonly name: string; readonly fingerprint: number } | undefined
  /** The encoded command as the caller has passed it, before a schema has filled in defaults or converted values. */
  unvalidated: string | undefined
  /**
   * If a client has sent the command: its ID and the call's number, by which a repetition at any member is recognized.
   */
  client: ClientCall | undefined
  /** The client in another process that waits for the result. */
  remote: Caller | undefined
  /** Whether that client has sent the command before, and got no outcome. */
  isRetry = false
  /**
   * The current attempt to put the command into the log, which knows whether the command may have been applied.
   * Undefined while the command waits in the proposer's queue.
   */
  sentAs: { readonly mayBeApplied: boolean } | undefined
  /** Whether the caller's promise has been resolved or rejected. */
  isSettled = false
  private readonly began: number
  private readonly now: () => number
  private readonly stats: CallStats
  private readonly resolvePromise: (result: unknown) => void
  private readonly rejectPromise: (failure: Failure) => void
  private signal: AbortSignal | undefined

  constructor(
    text: string,
    began: number,
    until: number,
    now: () => number,
    stats: CallStats,
    resolve: (result: unknown) => void,
    reject: (failure: Failure) => void,
  ) {
    this.text = text
    this.began = began
    this.until = until
    this.now = now
    this.stats = stats
    this.resolvePromise = resolve
    this.rejectPromise = reject
  }

  /** Whether nobody waits for the result anymore. */
  get cancelled(): boolean {
    return this.isSettled || this.remote?.cancelled === true
  }

  /**
   * How much longer the caller will wait. For a client in another process, that is the client's own timeout: if this
   * member's timeout ends first, the client simply sends the command again.
   */
  get timeLeft(): number | undefined {
    return this.remote === undefined ? this.until - this.now() : this.remote.timeLeft
  }

  /** A call of the member's own that has no signal cannot be canceled, so other calls show nothing about it. */
  get connection(): object | undefined {
    if (this.remote !== undefined) return this.remote.connection
    return this.signal === undefined ? this : ownCallsWithSignal
  }

  get mayBeOvertaken(): boolean {
    return this.remote?.mayBeOvertaken === true
  }

  rejectOnAbort(signal: AbortSignal): void {
    this.signal = signal
    if (signal.aborted) this.handleEvent()
    else signal.addEventListener('abort', this)
  }

  /** Called when the signal is aborted. The proposal is its own event listener, which saves a closure. */
  handleEvent(): void {
    const { signal } = this
    if (signal === undefined) return

    const mayBeApplied = this.sentAs?.mayBeApplied === true
    this.reject(mayBeApplied ? abortedMeanwhile(signal) : abortedBefore(signal))
  }

  /** `now` is passed in, so that a batch of commands can share one reading of the clock. */
  resolve(result: unknown, now: number): void {
    if (!this.isSettled) this.stats.succeeded(now - this.began)
    this.settle()
    this.resolvePromise(result)
  }

  reject(failure: Failure): void {
    if (!this.isSettled) this.stats.failed(failure)
    this.settle()
    this.rejectPromise(failure)
  }

  private settle(): void {
    this.isSettled = true
    this.signal?.removeEventListener('abort', this)
  }
}
