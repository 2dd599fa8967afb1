import { GrpcError, withResolvers } from 'synod/internal/grpc'
import type { Endpoint } from './endpoint.ts'
import { explained, Rejected } from '../errors.ts'
import { firstOf } from './ready-endpoints.ts'
import type { ReadyEndpoints } from './ready-endpoints.ts'

type Send<Answer> = (endpoint: Endpoint) => Promise<Answer>

/**
 * One hedged request, for calls that are safe to repeat. The remaining time is divided equally among the members that
 * have not been tried. If a member has not responded within its share, the next one gets the request too, and the first
 * response counts. So a member that hangs leaves time for the others, while a slow one can still respond until the end.
 */
export class Hedge<Answer> {
  /** The signal with which the caller can cancel the request. */
  private readonly caller: AbortSignal | undefined
  private readonly stop = new AbortController()
  private readonly outcome = withResolvers<{ readonly answer: Answer } | undefined>()
  private readonly attempts: Promise<void>[] = []
  /** Whether a member has responded to the request, or refused it. */
  private isSettled = false
  /** Whether an attempt has failed or outlasted its share of the time, so that others may have been started. */
  private isHedged = false

  constructor(caller: AbortSignal | undefined) {
    this.caller = caller
  }

  /** Cancels the search for members, and the attempts that are no longer needed. */
  get signal(): AbortSignal {
    return this.stop.signal
  }

  /** Resolves to undefined if no member has responded. Rejects with `Rejected` if one refuses the request. */
  async run(ready: ReadyEndpoints, send: Send<Answer>): Promise<{ readonly answer: Answer } | undefined> {
    const { caller, stop, outcome } = this
    const abort = (): void => stop.abort(caller?.reason)
    if (caller?.aborted === true) abort()
    caller?.addEventListener('abort', abort)

    this.askInTurn(ready, send).catch(outcome.reject)
    try {
      return await outcome.promise
    } finally {
      caller?.removeEventListener('abort', abort)
      // Aborting is expensive, and a single attempt leaves nothing to cancel.
      if (this.isHedged) stop.abort()
    }
  }

  /** Sends the request to one ready member after another, until it is settled or no member is left. */
  private async askInTurn(ready: ReadyEndpoints, send: Send<Answer>): Promise<void> {
    for (let endpoint = await ready.next(); endpoint !== undefined; endpoint = await ready.next()) {
      const attempt = this.attempt(endpoint, ready, send)
      this.attempts.push(attempt)

      // The last member may use all of the remaining time.
      const isLast = ready.count === 0
      await (isLast ? attempt : firstOf([attempt], ready.share))
      if (this.isSettled) return
      this.isHedged = true
    }

    // No member is left to ask, but a slow one may still respond. If it does, the `resolve` below has no effect.
    await Promise.all(this.attempts)
    this.outcome.resolve(undefined)
  }

  /** Asks one member. Settles the request, unless the member fails in a way that lets another one serve it. */
  private async attempt(endpoint: Endpoint, ready: ReadyEndpoints, send: Send<Answer>): Promise<void> {
    try {
      const answer = await send(endpoint)
      this.outcome.resolve({ answer })
    } catch (error) {
      if (error instanceof GrpcError && ready.failsOver(error)) {
        ready.failures.set(endpoint, error.message)
        return
      }

      const reason = error instanceof GrpcError ? new Rejected(explained(error), error.code, { cause: error }) : error
      this.outcome.reject(reason)
    }
    this.isSettled = true
  }
}
