import { Rejected } from '../../core/index.ts'
import { closable } from './closable.ts'

/** Maximum number of items buffered for a slow reader. Beyond that, the oldest are dropped. */
const waitingMax = 1000

interface Reader<Item> {
  readonly items: Item[]
  /** Whether it has missed an item, and has received none since. */
  isStale: boolean
  wake: (() => void) | undefined
}

/** Streams items to any number of readers, each with a buffer of its own. `Changes` and `Events` use it. */
export class Feed<Item> {
  private readonly readers = new Set<Reader<Item>>()
  /** Set by `end`. `why` is undefined after an orderly end. */
  private ended: { readonly why: string | undefined } | undefined

  add(item: Item): void {
    if (this.readers.size > 0) for (const reader of this.readers) deliver(reader, item)
  }

  /** Withholds an item from all readers, which makes them stale until `add` or `refresh` gives them another. */
  skip(): void {
    for (const reader of this.readers) reader.isStale = true
  }

  /** Adds an item for the readers that have missed the latest one. */
  refresh(item: () => Item): void {
    for (const reader of this.readers) if (reader.isStale) deliver(reader, item())
  }

  /** Ends the streams once their buffered items are read. If `why` is set, they end with an error. */
  end(why: string | undefined): void {
    this.ended ??= { why }
    for (const reader of this.readers) reader.wake?.()
  }

  /** `first` returns the stream's first items. It is called when the reader first asks for one. */
  from(first: () => Item[], signal: AbortSignal | undefined): AsyncGenerator<Item, void, void> {
    return closable(signal, (closed) => this.read(first, closed))
  }

  private async *read(first: () => Item[], signal: AbortSignal): AsyncGenerator<Item, void, void> {
    const items = first()
    const reader: Reader<Item> = { items, isStale: items.length === 0, wake: undefined }
    const abort = (): void => reader.wake?.()

    this.readers.add(reader)
    signal.addEventListener('abort', abort)
    try {
      while (!signal.aborted) {
        const next = items.shift()
        if (next !== undefined) yield next
        else if (this.ended === undefined) await new Promise<void>((resolve) => (reader.wake = resolve))
        else if (this.ended.why === undefined) return
        else throw new Rejected(this.ended.why, { code: 'stopping' })
      }
    } finally {
      this.readers.delete(reader)
      signal.removeEventListener('abort', abort)
    }
  }
}

function deliver<Item>(reader: Reader<Item>, item: Item): void {
  reader.isStale = false

  // A state that is changed in place is the same object each time. If it still waits, it shows the new contents anyway.
  if (reader.items.at(-1) === item) return

  reader.items.push(item)
  if (reader.items.length > waitingMax) reader.items.shift()
  reader.wake?.()
}
