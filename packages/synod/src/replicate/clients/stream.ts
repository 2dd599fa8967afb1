import type { Failure } from '../../core/index.ts'
import type { Link } from './link.ts'
import { readValue, streamWindow, type Request } from './messages.ts'

/** Yields the items of a call, and lets the member send more as they are consumed. It ends if `signal` is aborted. */
export async function* stream(link: Link, request: Request, value: string, signal: AbortSignal): AsyncGenerator {
  const items: string[] = []
  /** Set once the member has sent the call's result or its error. */
  let end: { readonly failure?: Failure } | undefined
  let waiting: (() => void) | undefined
  const wake = (): void => waiting?.()
  // A function, because TypeScript would assume that `signal.aborted` stays the same across an `await`.
  const isAborted = (): boolean => signal.aborted

  const id = link.request(request, value, {
    item: (text) => {
      items.push(text)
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
  const untilWoken = async (): Promise<void> => new Promise((resolve) => (waiting = resolve))

  signal.addEventListener('abort', cancel)
  try {
    // The length of the items that the member does not know to be consumed.
    let consumed = 0
    while (!isAborted()) {
      if (items.length === 0) {
        if (end?.failure !== undefined) throw end.failure
        if (end !== undefined) return
        await untilWoken()
      }

      for (const text of items.splice(0)) {
        if (isAborted()) return
        yield readValue(text)

        // The member pauses when a whole window is unconsumed, so it is told well before that.
        consumed += text.length
        if (consumed >= streamWindow / 4) {
          link.channel.send({ type: 'consumed', id, length: consumed })
          consumed = 0
        }
      }
    }
  } finally {
    signal.removeEventListener('abort', cancel)
    cancel()
  }
}
