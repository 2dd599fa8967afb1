import { isError, type Rejected } from '../../core/index.ts'
import type { Emitted } from '../streams/subscriptions.ts'
import { isFailure, isTransient } from './failures.ts'
import type { Link } from './link.ts'
import { stream } from './stream.ts'

const retryMs = 100

/**
 * Yields the events after the position `start`, and resumes after the last one whenever the connection changes.
 * `connected` waits for a connection to a member. It returns undefined if the signal is aborted, and an error if it is
 * useless to wait.
 */
export async function* followEvents(
  connected: (signal: AbortSignal) => Promise<Link | Rejected | undefined>,
  start: string,
  signal: AbortSignal,
): AsyncGenerator<Emitted<unknown>> {
  let after = start
  while (!signal.aborted) {
    const link = await connected(signal)
    if (link === undefined) return
    if (isError(link)) throw link

    try {
      for await (const item of stream(link, { type: 'subscribe', after }, '', signal)) {
        const emitted = item as Emitted<unknown>
        after = emitted.position
        yield emitted
      }
    } catch (error) {
      if (!isFailure(error) || !isTransient(error)) throw error
    }

    if (!signal.aborted) await new Promise((resolve) => setTimeout(resolve, retryMs))
  }
}
