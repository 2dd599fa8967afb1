import { isInstance } from 'synod/internal/core'
import type { Logger } from 'synod/internal/core'
import { Code } from 'synod/internal/grpc'
import { outcomeTrailersOf } from '../etcd/failures.ts'
import { answerJson } from './exchange.ts'

/**
 * The base of `Http1Exchange` and `Http2Exchange`. Its `guard` catches an exception in a request's handler, so that the
 * request fails with status 500 and the member keeps running.
 */
export abstract class GuardedExchange {
  abstract readonly path: string
  abstract readonly peer: string
  private readonly log: Logger

  constructor(log: Logger) {
    this.log = log
  }

  abstract respond(status: number, headers: Readonly<Record<string, string>>, body: string): void

  /** Ends a streamed response that cannot be completed. Does nothing if there is none. */
  protected abstract breakOff(): void

  guard(work: () => void | Promise<void>): void {
    try {
      const result = work()
      if (isInstance(result, Promise)) result.catch((error: unknown) => this.failed(error))
    } catch (error) {
      this.failed(error)
    }
  }

  private failed(error: unknown): void {
    this.log.error('a handler failed', { path: this.path, peer: this.peer, error })
    this.breakOff()

    // The handler may already have proposed a write, so add a header that reports the outcome as unknown. If a response
    // has already begun, `respond` ignores this one.
    const reachedHandler = true
    answerJson(
      this,
      500,
      { code: Code.internal, message: 'internal error' },
      outcomeTrailersOf('write', reachedHandler),
    )
  }
}
