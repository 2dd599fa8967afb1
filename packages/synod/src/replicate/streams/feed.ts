import { Rejected } from '../../core/index.ts'
import { closable } from './closable.ts'

/** Maximum number of items buffered for a slow reader. Beyond that, the oldest are dropped. */
const bufferedMax = 1000

interface Reader<Item> {
  /** The items that the reader has not taken yet, oldest first. */
  readonly items: Item[]
  /** Whether the reader lacks the latest item, because that was skipped, or because the reader began without any. */
  isStale: boolean
  /** Wakes the reader if it is waiting for an item. */
  wake: (() => void) | undefined
}

/** Streams items, such as states or events, to any number of readers. Each reader has a buffer of its own. */
export class Feed<Item> {
  private readonly readers = new Set<Reader<Item>>()
  /** Set once the feed has ended. `why` is the message of the readers' error, or undefined after an orderly end. */
  private ended: { readonly why: string | undefined } | undefined

  add(item: Item): void {
    if (this.readers.size === 0) return
    for (const reader of this.readers) deliver(reader, item)
  }

  /**
   * Notes that an item was withheld from the readers, such as an outdated state while the member is catching up. The
   * readers are stale until `add` or `refresh` gives them another item.
   */
  skip(): void {
    for (const reader of this.readers) reader.isStale = true
  }

  /** Gives the latest item to the stale readers only. */
  refresh(latestItem: () => Item): void {
    for (const reader of this.readers) if (reader.isStale) deliver(reader, latestItem())
  }

  /** Ends the streams once their buffered items are read. If `why` is set, they end with an error. */
  end(why: string | undefined): void {
    this.ended ??= { why }
    for (const reader of this.readers) reader.wake?.()
  }

  /**
   * Opens a stream for a new reader, which ends when `signal` is aborted. The stream begins with the items that
   * `firstItems` returns at the moment when the reader first asks for one.
   */
  from(firstItems: () => Item[], signal: AbortSignal | undefined): AsyncGenerator<Item, void, void> {
    return closable(signal, (closed) => this.read(firstItems, closed))
  }

  private async *read(firstItems: () => Item[], signal: AbortSignal): AsyncGenerator<Item, void, void> {
    const items = firstItems()
    const reader: Reader<Item> = { items, isStale: items.length === 0, wake: undefined }
    const wakeReader = (): void => reader.wake?.()

    this.readers.add(reader)
    signal.addEventListener('abort', wakeReader)
    try {
      while (!signal.aborted) {
        const next = items.shift()
        if (next !== undefined) {
          yield next
        } else if (this.ended === undefined) {
          // The buffer is empty. Sleep until there is an item, the feed ends, or the signal is aborted.
          await new Promise<void>((resolve) => (reader.wake = resolve))
        } else {
          // The feed has ended, and the reader has taken everything.
          if (this.ended.why !== undefined) throw new Rejected(this.ended.why, { code: 'stopping' })
          return
        }
      }
    } finally {
      this.readers.delete(reader)
      signal.removeEventListener('abort', wakeReader)
    }
  }
}

function deliver<Item>(reader: Reader<Item>, item: Item): void {
  reader.isStale = false

  // A machine that changes its state in place delivers the same object each time. If that object is still in the
  // buffer, the reader will see its newest contents anyway, so a second entry would add nothing.
  if (reader.items.at(-1) === item) return

  reader.items.push(item)
  if (reader.items.length > bufferedMax) reader.items.shift()
  reader.wake?.()
}
