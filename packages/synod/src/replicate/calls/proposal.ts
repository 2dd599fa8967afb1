import type { Caller, Failure } from '../../core/index.ts'
import type { ClientCall } from '../../machine/index.ts'
import { abortedBefore, abortedMeanwhile } from '../abort.ts'
import type { CallStats } from '../monitoring/call-stats.ts'

/** One call of `Proposer.propose`, through all its attempts: its command, and the promise that its caller waits for. */
export class Proposal implements Caller {
  /** The encoded command. */
  readonly text: string
  /** The command is not sent, or sent again, after this time. */
  readonly until: number
  /** The idempotency key, with a hash of the command. */
  key: { readonly name: string; readonly fingerprint: number } | undefined
  /** The encoded command before its schema has validated it. See `SentCommand`. */
  unvalidated: string | undefined
  /** Identifies the call of a client, which may repeat it at another member. */
  client: ClientCall | undefined
  /** The client in another process that waits for the result. */
  remote: Caller | undefined
  /** The command with its sequence number, once it has left the proposer's queue. */
  sentAs: { readonly mayBeApplied: boolean } | undefined
  /** Whether the caller has its response. */
  isSettled = false
  private readonly began: number
  private readonly now: () => number
  private readonly stats: CallStats
  private readonly onAnswer: (answer: unknown) => void
  private readonly onFailure: (failure: Failure) => void
  private signal: AbortSignal | undefined

  constructor(
    text: string,
    began: number,
    until: number,
    now: () => number,
    stats: CallStats,
    resolve: (answer: unknown) => void,
    reject: (failure: Failure) => void,
  ) {
    this.text = text
    this.began = began
    this.until = until
    this.now = now
    this.stats = stats
    this.onAnswer = resolve
    this.onFailure = reject
  }

  get cancelled(): boolean {
    return this.isSettled || this.remote?.cancelled === true
  }

  /** For a remote caller, its own timeout counts, because it sends the command again if this member's ends first. */
  get timeLeft(): number | undefined {
    return this.remote === undefined ? this.until - this.now() : this.remote.timeLeft
  }

  abortWith(signal: AbortSignal): void {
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

  resolve(answer: unknown, now: number): void {
    if (!this.isSettled) this.stats.succeeded(now - this.began)
    this.settle()
    this.onAnswer(answer)
  }

  reject(failure: Failure): void {
    if (!this.isSettled) this.stats.failed(failure)
    this.settle()
    this.onFailure(failure)
  }

  private settle(): void {
    this.isSettled = true
    this.signal?.removeEventListener('abort', this)
  }
}
