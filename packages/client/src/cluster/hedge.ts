import { GrpcError, withResolvers } from 'synod/internal/grpc'
import type { Endpoint } from './endpoint.ts'
import { explained } from './member-errors.ts'
import { Rejected } from '../errors.ts'
import { firstOf } from './ready-endpoints.ts'
import type { ReadyEndpoints } from './ready-endpoints.ts'

type Send<Answer> = (endpoint: Endpoint) => Promise<Answer>

/**
 * One hedged request, for calls that are safe to repeat. The remaining time is divided equally among the members that
 * have not been tried. If a member has not responded within its share, the next one gets the request too, and the first
 * response counts. So a member that hangs leaves time for the others, while a slow one can still respond until the end.
 *
 * For example, with members a, b and c, and a timeout of 9 s:
 *
 *     0 s   a gets the request. Its share is 9 s / 3.
 *     3 s   a has not responded, so b gets the request too. Its share is 6 s / 2.
 *     4 s   a responds after all. That is the result, and the attempt at b is canceled.
 */
export class Hedge<Answer> {
  /** The signal with which the caller can cancel the request. */
  private readonly callerSignal: AbortSignal | undefined
  private readonly cancellation = new AbortController()
  /** The result of `run`. The answer is wrapped in an object, so that undefined can mean that nobody responded. */
  private readonly outcome = withResolvers<{ readonly answer: Answer } | undefined>()
  private readonly attempts: Promise<void>[] = []
  /** Whether a member has responded to the request, or refused it. */
  private isSettled = false
  /** Set once the first member has failed or used up its time. From then on, several attempts may run at once. */
  private mayHaveOpenAttempts = false

  constructor(callerSignal: AbortSignal | undefined) {
    this.callerSignal = callerSignal
  }

  /** Cancels the search for members, and the attempts that are no longer needed. */
  get signal(): AbortSignal {
    return this.cancellation.signal
  }

  /**
   * Sends the request to the members that `search` supplies. Resolves to undefined if none has responded. Rejects with
   * `Rejected` if one refuses the request.
   */
  async run(search: ReadyEndpoints, send: Send<Answer>): Promise<{ readonly answer: Answer } | undefined> {
    const { callerSignal, cancellation, outcome } = this
    const abort = (): void => cancellation.abort(callerSignal?.reason)
    if (callerSignal?.aborted === true) abort()
    callerSignal?.addEventListener('abort', abort)

    this.askInTurn(search, send).catch(outcome.reject)
    try {
      return await outcome.promise
    } finally {
      callerSignal?.removeEventListener('abort', abort)
      // Cancel the attempts that lost. Aborting is expensive, so it is skipped in the usual case of a single attempt.
      if (this.mayHaveOpenAttempts) cancellation.abort()
    }
  }

  /** Sends the request to one ready member after another, until it is settled or no member is left. */
  private async askInTurn(search: ReadyEndpoints, send: Send<Answer>): Promise<void> {
    for (let endpoint = await search.next(); endpoint !== undefined; endpoint = await search.next()) {
      const attempt = this.attempt(endpoint, search, send)
      this.attempts.push(attempt)

      // Wait for the response, but only for this member's share of the time. The last member gets all that is left.
      const isLast = search.remainingMembers === 0
      if (isLast) {
        await attempt
      } else {
        const timeoutMs = search.share
        await firstOf([attempt], timeoutMs)
      }
      if (this.isSettled) return
      this.mayHaveOpenAttempts = true
    }

    // No member is left to ask, but a slow one may still respond. In that case its attempt settles `outcome` first.
    await Promise.all(this.attempts)
    this.outcome.resolve(undefined)
  }

  /** Asks one member. Settles the request, unless the member fails in a way that lets another one serve it. */
  private async attempt(endpoint: Endpoint, search: ReadyEndpoints, send: Send<Answer>): Promise<void> {
    try {
      const answer = await send(endpoint)
      this.outcome.resolve({ answer })
    } catch (error) {
      if (error instanceof GrpcError && search.failsOver(error)) {
        // Another member may do better, so the request stays unsettled. Note the reason, for the error message in case
        // no member responds.
        search.failures.set(endpoint, error.message)
        return
      }

      // Any other member would refuse the request too.
      const reason = error instanceof GrpcError ? new Rejected(explained(error), error.code, { cause: error }) : error
      this.outcome.reject(reason)
    }
    this.isSettled = true
  }
}
