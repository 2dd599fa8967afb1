import { setTimeout as sleep } from 'node:timers/promises'
import { isError } from 'synod/internal/core'
import { GrpcError, startTimeout, withResolvers } from 'synod/internal/grpc'
import type { Endpoint } from './endpoint.ts'
import { isDiskFull, mayTryAnotherMember, unresponsiveReason } from './member-errors.ts'

/** If a member has not responded after this time, the next one is tried in parallel. */
const headStartMs = 1000
/** The pause before a member is tried again. It doubles with each retry, up to `longestPauseMs`. */
const firstPauseMs = 25
const longestPauseMs = 400

/** The result of connecting to a member. The member is ready if there is neither a failure nor a fatal error. */
interface Outcome {
  readonly endpoint: Endpoint
  /** Why this member cannot be used. The search goes on with the others. */
  readonly failure: string | undefined
  /** An error that any other member would cause too, such as a wrong password. It ends the search. */
  readonly fatalError: Error | undefined
}

/**
 * One call's search for a member that is ready, which means that it has responded recently. The caller takes a member
 * with `next`, sends its request there, and calls `next` again if it must fail over.
 *
 * Members are tried in the given order, and move from `untried` to `connecting`. From there, each is either returned
 * by `next` or recorded in `failures`. A frozen member, which accepts connections but does not respond, stays in
 * `connecting` while the next one is tried beside it. It delays the call by one second, and never gets the request.
 *
 * For example, if a is frozen, b is down, and c works:
 *
 *     0 s   The search connects to a.
 *     1 s   a's head start is over, so the search connects to b too. That fails, so b goes to `failures`.
 *           The search connects to c, which responds. `next` returns c, while a is still in `connecting`.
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

  /** The number of members that may still become ready. */
  get remainingMembers(): number {
    return this.untried.length + this.connecting.size
  }

  /**
   * How many milliseconds the member that `next` has just returned may use. The remaining time is divided equally
   * between that member and the `remainingMembers` others.
   */
  get share(): number {
    return (this.deadline - performance.now()) / (this.remainingMembers + 1)
  }

  /** Returns the next member that is ready. Returns undefined if none is left, time is up, or the search is aborted. */
  async next(): Promise<Endpoint | undefined> {
    const { signal } = this
    const isAborted = (): boolean => signal?.aborted === true

    this.connectToNext()
    while (this.connecting.size > 0 && !isAborted()) {
      const outcome = await firstOf([...this.connecting.values()], this.connectWaitMs(), signal)
      if (isAborted()) return undefined

      if (outcome === undefined) {
        // No connection attempt has finished in that time. Start another beside them, if possible.
        if (this.untried.length === 0 || performance.now() >= this.deadline) break
        this.connectToNext()
        continue
      }

      // One attempt has finished. Either its member is ready, or the search moves on to the next.
      this.connecting.delete(outcome.endpoint)
      if (outcome.fatalError !== undefined) throw outcome.fatalError
      if (outcome.failure === undefined) return outcome.endpoint
      this.failures.set(outcome.endpoint, outcome.failure)
      this.connectToNext()
    }

    this.endSearch()
    return undefined
  }

  /**
   * How long to wait for the members that are connecting. While another member could be tried, they get only a head
   * start, or an equal part of the remaining time if that is shorter. Otherwise they have until the deadline.
   */
  private connectWaitMs(): number {
    const left = this.deadline - performance.now()
    return this.untried.length > 0 ? Math.min(headStartMs, left / this.remainingMembers) : left
  }

  /** Gives up on the members that are still connecting, and reports them as unresponsive. */
  private endSearch(): void {
    for (const endpoint of this.connecting.keys()) {
      if (!this.failures.has(endpoint)) this.failures.set(endpoint, unresponsiveReason)
    }
    this.connecting.clear()
  }

  /**
   * Whether the caller should try another member after its request has failed with this error. After a full disk, it
   * should only if another member is left. Otherwise "the disk is full" would be reported as an outage.
   */
  failsOver(error: GrpcError): boolean {
    return mayTryAnotherMember(error) || (isDiskFull(error) && this.remainingMembers > 0)
  }

  /** Connects to the member again after a pause, unless that would leave it less than `longestPauseMs` to respond. */
  retry(endpoint: Endpoint): void {
    const { pauseMs } = this
    if (this.deadline - performance.now() < pauseMs + longestPauseMs) return

    this.pauseMs = Math.min(2 * pauseMs, longestPauseMs)
    // The pause must not keep the process alive if another member serves the call meanwhile.
    const outcome = sleep(pauseMs, undefined, { ref: false }).then(async () => this.outcomeOf(endpoint))
    this.connecting.set(endpoint, outcome)
  }

  /** Starts connecting to the next untried member, if there is one. */
  private connectToNext(): void {
    const endpoint = this.untried.shift()
    if (endpoint !== undefined) this.connecting.set(endpoint, this.outcomeOf(endpoint))
  }

  /** Connects to a member. It never rejects, because nothing awaits the result once another member is ready. */
  private async outcomeOf(endpoint: Endpoint): Promise<Outcome> {
    try {
      await this.connect(endpoint)
      return { endpoint, failure: undefined, fatalError: undefined }
    } catch (error) {
      if (error instanceof GrpcError) return { endpoint, failure: error.message, fatalError: undefined }
      const fatalError = isError(error) ? error : new Error(String(error))
      return { endpoint, failure: undefined, fatalError }
    }
  }
}

/** Returns the result of the first promise to settle. Returns undefined after `ms`, or when `signal` is aborted. */
export async function firstOf<Value>(
  promises: readonly Promise<Value>[],
  ms: number,
  signal?: AbortSignal,
): Promise<Value | undefined> {
  const givenUp = withResolvers<undefined>()
  const giveUp = (): void => givenUp.resolve(undefined)
  const timer = startTimeout(giveUp, Math.max(0, ms))
  signal?.addEventListener('abort', giveUp)

  try {
    return await Promise.race([...promises, givenUp.promise])
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', giveUp)
  }
}
