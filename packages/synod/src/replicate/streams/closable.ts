import { interruptible } from '../../core/index.ts'

/**
 * Opens a stream that its reader can leave at once, even while the stream waits for its next item. With a plain async
 * generator, `return()` and `throw()` would have to wait for that item.
 *
 * `open` is called immediately, and creates the underlying generator. That generator must finish when the signal
 * `closed` is aborted, which happens when the reader leaves, or when the caller's own `signal` is aborted.
 */
export function closable<Item>(
  signal: AbortSignal | undefined,
  open: (closed: AbortSignal) => AsyncGenerator<Item, void, void>,
): AsyncGenerator<Item, void, void> {
  const controller = new AbortController()
  const close = (): void => {
    signal?.removeEventListener('abort', close)
    controller.abort()
  }
  if (signal?.aborted === true) close()
  else signal?.addEventListener('abort', close)

  const items = closeAfter(open(controller.signal), close)
  return interruptible(items, close)
}

/** Yields the items, and calls `close` however they end, so that no listener stays on the caller's signal. */
async function* closeAfter<Item>(
  items: AsyncGenerator<Item, void, void>,
  close: () => void,
): AsyncGenerator<Item, void, void> {
  try {
    yield* items
  } finally {
    close()
  }
}
