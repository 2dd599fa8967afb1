import type { AnswerInParts, Exchange } from '../exchange.ts'

/** The number of characters to write per tick, in a single write. */
const lengthPerTick = 128 * 1024

/** One JSON text that has not been written completely. */
interface Queued {
  /**
   * Produces the text on demand, piece by piece. To keep the event loop responsive, it may yield undefined instead of a
   * piece, which asks the writer to go on in the next tick.
   */
  readonly pieces: Iterator<string | undefined>
  /** The size of the protobuf message from which the text is produced. */
  readonly bytes: number
}

/**
 * Streams the body of a gateway response, which consists of one or more JSON texts. A slow client must not make the
 * member hold a large text in V8's heap. So each text is produced from its protobuf message, which is outside the heap,
 * only as fast as the client reads.
 *
 * Each call of `step` writes a limited amount of text. What follows depends on the outcome:
 *
 * - If everything is written and the client keeps up, the writer is idle until the next `write`.
 * - If there is more to write, the writer waits until the next tick of the event loop.
 * - If the client is slow, the writer waits until the client has caught up, and then until the next tick.
 */
export class JsonWriter {
  /** The HTTP request. Its `guard` runs a function, and if that throws, logs the error and fails only this request. */
  private readonly exchange: Pick<Exchange, 'guard'>
  /** The response's body. Its `write` always takes the text, but returns false if the client is slow. */
  private readonly body: AnswerInParts
  private readonly drained: () => void
  private readonly queue: Queued[] = []
  /** Whether the writer waits for the next tick, or for a slow client. */
  private isWaiting = false
  /** Whether `end` has been called. */
  private isEnding = false
  /** The size of the protobuf messages in the queue. */
  queuedBytes = 0

  /** Starts the response. After `write` has returned false, `drained` is called when everything has been written. */
  constructor(exchange: Pick<Exchange, 'begin' | 'guard'>, drained: () => void = () => {}) {
    this.exchange = exchange
    // This is called some time after `body.write` has returned false, when the client can take more.
    const onClientCaughtUp = (): void => this.resumeInNextTick()
    this.body = exchange.begin(200, { 'content-type': 'application/json' }, onClientCaughtUp)
    this.drained = drained
  }

  /** Queues one JSON text, as described by `Queued`. Returns false if the caller should wait for `drained`. */
  write(pieces: Iterable<string | undefined>, bytes: number): boolean {
    this.queue.push({ pieces: pieces[Symbol.iterator](), bytes })
    this.queuedBytes += bytes
    if (!this.isWaiting) this.exchange.guard(() => this.step())

    // The step sets `isWaiting` if it could not finish.
    return !this.isWaiting
  }

  /** Ends the response after all queued texts. */
  end(): void {
    this.isEnding = true
    if (this.queue.length === 0) this.body.end()
  }

  /** Writes one tick's worth of text. */
  private step(): void {
    if (this.queue.length === 0) return

    const text = this.takeText()
    // This line does the writing. An empty text is not written, so it cannot show the client to be slow.
    const isClientKeepingUp = text === '' || this.body.write(text)
    const hasMore = this.queue.length > 0
    if (!hasMore && this.isEnding) return this.body.end()

    this.isWaiting = hasMore || !isClientKeepingUp
    // For a slow client, `onClientCaughtUp` makes this call later.
    if (hasMore && isClientKeepingUp) this.resumeInNextTick()
  }

  /** Ends a wait, if there is one. Resuming at once would let a client that reads at full speed hog the event loop. */
  private resumeInNextTick(): void {
    if (!this.isWaiting) return

    setImmediate(() => {
      // The writer may have been resumed twice for the same wait.
      if (!this.isWaiting) return

      this.isWaiting = false
      this.exchange.guard(() => this.step())
      // If the step has not begun another wait, all is written. After `end`, the caller has nothing more to write.
      if (!this.isWaiting && !this.isEnding) this.drained()
    })
  }

  /** Takes one tick's worth of text from the queue. The result may be empty. */
  private takeText(): string {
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

      const endsTick = piece.value === undefined
      if (endsTick) break
      text += piece.value
    }
    return text
  }
}
