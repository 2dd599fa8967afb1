import { setTimeout as sleep } from 'node:timers/promises'
import { isError } from 'synod/internal/core'
import { GrpcError, startTimeout, withResolvers } from 'synod/internal/grpc'
import type { Endpoint } from './endpoint.ts'
import { isDiskFull, mayGoOn, notAsked } from '../errors.ts'

/** If a member has not responded after this time, the next one is tried in parallel. */
const aloneMs = 1000
/** The pause before a member is tried again doubles from the first value to the second. */
const firstPauseMs = 25
const longestPauseMs = 400

/**
 * One call's search for members that are ready, in the given order. The caller takes a member with `next`, sends its
 * request, and calls `next` again to fail over. No call is sent to a member that has not responded recently. A frozen
 * member that accepts connections therefore costs one second, and has certainly not acted on the call.
 */
export class ReadyEndpoints {
  private readonly untried: Endpoint[]
  private readonly connect: (endpoint: Endpoint) => Promise<void>
  private readonly deadline: number
  private readonly signal: AbortSignal | undefined
  /** The attempts to connect whose outcome `next` has not handled yet. */
  private readonly connecting = new Map<Endpoint, Promise<Outcome>>()
  private pauseMs = firstPauseMs
  /** Why each skipped member is not usable. */
  readonly failures: Map<Endpoint, string> = new Map()
  /** The member that the search began with. */
  readonly first: Endpoint | undefined

  /**
   * `connect` resolves when the member is ready. `deadline` is a `performance.now()` time. Once `signal` is aborted, no
   * member counts as ready.
   */
  constructor(
    endpoints: readonly Endpoint[],
    connect: (endpoint: Endpoint) => Promise<void>,
    deadline: number,
    signal?: AbortSignal,
  ) {
    this.untried = [...endpoints]
    this.first = endpoints[0]
    this.connect = connect
    this.deadline = deadline
    this.signal = signal
  }

  /** The number of members that may still become ready. They share the remaining time. */
  get count(): number {
    return this.untried.length + this.connecting.size
  }

  /** The part of the remaining time that belongs to the member that `next` has just returned, in milliseconds. */
  get share(): number {
    return (this.deadline - performance.now()) / (this.count + 1)
  }

  /** Returns the next member that is ready, or undefined if the deadline passes or the search is aborted. */
  async next(): Promise<Endpoint | undefined> {
    const { signal } = this
    const isAborted = (): boolean => signal?.aborted === true

    this.tryNext()
    while (this.connecting.size > 0 && !isAborted()) {
      // Wait only briefly while there is another member to try. Otherwise, use all of the remaining time.
      const left = this.deadline - performance.now()
      const waitMs = this.untried.length > 0 ? Math.min(aloneMs, left / this.count) : left
      const outcome = await firstOf([...this.connecting.values()], waitMs, signal)
      if (isAborted()) return undefined

      if (outcome === undefined) {
        // No connection attempt has finished in that time. Start another beside them, if possible.
        if (this.untried.length === 0 || performance.now() >= this.deadline) break
        this.tryNext()
        continue
      }

      this.connecting.delete(outcome.endpoint)
      if (outcome.refusal !== undefined) throw outcome.refusal
      if (outcome.failure === undefined) return outcome.endpoint
      this.failures.set(outcome.endpoint, outcome.failure)
      this.tryNext()
    }

    // The search is over. Members that are still connecting are reported as unresponsive.
    for (const endpoint of this.connecting.keys()) {
      if (!this.failures.has(endpoint)) this.failures.set(endpoint, notAsked)
    }
    this.connecting.clear()
    return undefined
  }

  /**
   * Whether to try other members after this error. A full disk counts only while another member is left, so that at the
   * last member the caller sees that error itself.
   */
  failsOver(error: GrpcError): boolean {
    return mayGoOn(error) || (isDiskFull(error) && this.count > 0)
  }

  /** Offers the member again after a pause, if that leaves it enough time to respond before the deadline. */
  retry(endpoint: Endpoint): void {
    const { pauseMs } = this
    if (this.deadline - performance.now() < pauseMs + longestPauseMs) return

    this.pauseMs = Math.min(2 * pauseMs, longestPauseMs)
    const outcome = sleep(pauseMs, undefined, { ref: false }).then(async () => this.outcomeOf(endpoint))
    this.connecting.set(endpoint, outcome)
  }

  /** Starts connecting to the next untried member, if there is one. */
  private tryNext(): void {
    const endpoint = this.untried.shift()
    if (endpoint !== undefined) this.connecting.set(endpoint, this.outcomeOf(endpoint))
  }

  private async outcomeOf(endpoint: Endpoint): Promise<Outcome> {
    try {
      await this.connect(endpoint)
      return { endpoint, failure: undefined, refusal: undefined }
    } catch (error) {
      if (error instanceof GrpcError) return { endpoint, failure: error.message, refusal: undefined }
      // Leave it to `next` to throw. If another endpoint was ready first, nothing awaits this promise.
      const refusal = isError(error) ? error : new Error(String(error))
      return { endpoint, failure: undefined, refusal }
    }
  }
}

/** The result of connecting to a member. It is ready if there is neither a failure nor a refusal. */
interface Outcome {
  readonly endpoint: Endpoint
  /** Why this member is not usable. */
  readonly failure: string | undefined
  /** An error that every other endpoint would return too. */
  readonly refusal: Error | undefined
}

/** Returns the first outcome, or undefined after `ms` or when `signal` is aborted. */
export async function firstOf<Value>(
  outcomes: readonly Promise<Value>[],
  ms: number,
  signal?: AbortSignal,
): Promise<Value | undefined> {
  const givenUp = withResolvers<undefined>()
  const giveUp = (): void => givenUp.resolve(undefined)
  const timer = startTimeout(giveUp, Math.max(0, ms))
  signal?.addEventListener('abort', giveUp)

  try {
    return await Promise.race([...outcomes, givenUp.promise])
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', giveUp)
  }
}
