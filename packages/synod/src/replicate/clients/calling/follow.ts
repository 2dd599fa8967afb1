import { isError, type Rejected } from '../../../core/index.ts'
import type { Emitted } from '../../streams/subscriptions.ts'
import { isFailure, isTransient } from '../../base/failures.ts'
import type { Link } from './link.ts'
import { stream } from './stream.ts'

const retryMs = 100

/**
 * Yields the events after the position `start`, until the signal is aborted. If the connection is lost, it subscribes
 * again on the next one, after the last event that it has yielded. No event is therefore missed or repeated.
 *
 * `waitForLink` returns a connection to a member, as soon as there is one. It returns undefined if the signal is
 * aborted, and an error if no connection can be expected.
 */
export async function* followEvents(
  waitForLink: (signal: AbortSignal) => Promise<Link | Rejected | undefined>,
  start: string,
  signal: AbortSignal,
): AsyncGenerator<Emitted<unknown>> {
  let after = start
  while (!signal.aborted) {
    const link = await waitForLink(signal)
    if (link === undefined) return
    if (isError(link)) throw link

    try {
      // Unlike other requests, a subscription carries no input value.
      const noInput = ''
      for await (const item of stream(link, { type: 'subscribe', after }, noInput, signal)) {
        const emitted = item as Emitted<unknown>
        after = emitted.position
        yield emitted
      }
    } catch (error) {
      // A transient failure, such as a lost connection, only leads to the next round.
      if (!isFailure(error) || !isTransient(error)) throw error
    }

    if (!signal.aborted) await new Promise((resolve) => setTimeout(resolve, retryMs))
  }
}
