import type { AnswerInParts, Exchange } from './exchange.ts'

/** The number of characters to write per tick, in a single write. */
const lengthPerTick = 128 * 1024

interface Queued {
  readonly pieces: Iterator<string | undefined>
  /** The size of the message from which the text is produced. */
  readonly bytes: number
}

/**
 * Streams the body of a gateway response. It writes JSON texts in order, and produces them only as fast as the client
 * reads. Only the binary messages are kept in memory, outside V8's heap.
 */
export class JsonWriter {
  private readonly exchange: Pick<Exchange, 'guard'>
  private readonly parts: AnswerInParts
  private readonly drained: () => void
  private readonly queue: Queued[] = []
  /** Waiting for the client, or for the next tick. */
  private isWaiting = false
  private isEnding = false
  /** The size of the messages that are not completely written. */
  queuedBytes = 0

  /** Starts the response. `drained` is called when everything is written after `write` returned false. */
  constructor(exchange: Pick<Exchange, 'begin' | 'guard'>, drained: () => void = () => {}) {
    this.exchange = exchange
    this.parts = exchange.begin(200, { 'content-type': 'application/json' }, () => this.resume())
    this.drained = drained
  }

  /**
   * Queues one JSON text. A piece that is undefined has no text, and ends the work for this tick. `bytes` is the size
   * of the protobuf message behind the text. Returns false if the caller should wait for `drained`.
   */
  write(pieces: Iterable<string | undefined>, bytes: number): boolean {
    this.queue.push({ pieces: pieces[Symbol.iterator](), bytes })
    this.queuedBytes += bytes
    if (!this.isWaiting) this.exchange.guard(() => this.step())
    return !this.isWaiting
  }

  /** Ends the response after all texts. */
  end(): void {
    this.isEnding = true
    if (this.queue.length === 0) this.parts.end()
  }

  private resume(): void {
    if (!this.isWaiting) return

    // Yield first. Otherwise a client that reads at full speed would monopolize the event loop.
    setImmediate(() => {
      if (!this.isWaiting) return
      this.isWaiting = false
      this.exchange.guard(() => this.step())
      if (!this.isWaiting && !this.isEnding) this.drained()
    })
  }

  /** Writes one tick's worth of text. The next step follows in a later tick, or when the client has read this one. */
  private step(): void {
    if (this.queue.length === 0) return

    const text = this.nextText()
    const isWritable = text === '' || this.parts.write(text)

    if (this.queue.length === 0 && this.isEnding) return this.parts.end()
    this.isWaiting = !isWritable || this.queue.length > 0
    if (isWritable) this.resume()
  }

  /** Takes one tick's worth of text from the queue. It may be empty. */
  private nextText(): string {
    let text = ''
    while (text.length < lengthPerTick) {
      const first = this.queue[0]
      if (first === undefined) break

      const piece = first.pieces.next()
      if (piece.done === true) {
        this.queue.shift()
        this.queuedBytes -= first.bytes
        continue
      }

      if (piece.value === undefined) break
      text += piece.value
    }
    return text
  }
}
