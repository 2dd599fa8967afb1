import type { Failure } from '../../../core/index.ts'
import type { Link } from './link.ts'
import { readValue } from '../../base/message-values.ts'
import { streamWindow, type Request } from '../messages.ts'

/**
 * Sends a request whose response is a series of items, and yields them. It ends when the member sends the call's result
 * or `signal` is aborted, and throws if the call fails.
 *
 * The link's callbacks put the items into an array, and wake the loop that yields them. That loop reports back how much
 * it has consumed, because the member sends only `streamWindow` characters ahead.
 */
export async function* stream(link: Link, request: Request, input: string, signal: AbortSignal): AsyncGenerator {
  const receivedItems: string[] = []
  /** Set once the call has ended, with a `failure` unless it has succeeded. */
  let end: { readonly failure?: Failure } | undefined
  let resumeLoop: (() => void) | undefined
  const wake = (): void => resumeLoop?.()
  // A function, because TypeScript would assume that `signal.aborted` stays the same across an `await`.
  const isAborted = (): boolean => signal.aborted

  const id = link.request(request, input, {
    item: (text) => {
      receivedItems.push(text)
      wake()
    },
    result: () => {
      end = {}
      wake()
    },
    failed: (failure) => {
      end = { failure }
      wake()
    },
  })

  const cancel = (): void => {
    link.cancel(id)
    wake()
  }
  const untilWoken = async (): Promise<void> => new Promise((resolve) => (resumeLoop = resolve))

  signal.addEventListener('abort', cancel)
  try {
    // The length of the items that were yielded since the last report to the member.
    let unreportedLength = 0
    while (!isAborted()) {
      if (receivedItems.length === 0) {
        // The end counts only after all items before it have been yielded.
        if (end?.failure !== undefined) throw end.failure
        if (end !== undefined) return
        await untilWoken()
      }

      for (const text of receivedItems.splice(0)) {
        if (isAborted()) return
        yield readValue(text)

        // The member pauses when a whole window is unconsumed, so it is told well before that.
        unreportedLength += text.length
        if (unreportedLength >= streamWindow / 4) {
          link.channel.send({ type: 'consumed', id, length: unreportedLength })
          unreportedLength = 0
        }
      }
    }
  } finally {
    signal.removeEventListener('abort', cancel)
    // If the consumer has left its loop early, the member must stop sending. For an ended call, this does nothing.
    cancel()
  }
}
