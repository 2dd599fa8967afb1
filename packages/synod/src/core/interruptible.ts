/**
 * Lets a reader stop an async generator that is waiting for its next item.
 *
 * An async generator handles calls one at a time. While a `next()` is waiting, `return()` and `throw()` are queued
 * behind it, so the generator could not clean up until another item arrives. This function changes `stream` so that
 * both methods first call `interrupt`, which must end that wait.
 */
export function interruptible<Item>(
  stream: AsyncGenerator<Item, void, void>,
  interrupt: () => void,
): AsyncGenerator<Item, void, void> {
  const originalReturn = stream.return.bind(stream)
  const originalThrow = stream.throw.bind(stream)

  stream.return = (value) => {
    interrupt()
    return originalReturn(value)
  }
  stream.throw = (error) => {
    interrupt()
    return originalThrow(error)
  }
  return stream
}
