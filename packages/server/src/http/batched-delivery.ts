/** A body can hold millions of messages. After this many, other requests get their turn. */
const messagesPerTick = 1024

/** The messages of one streaming call. */
interface Messages {
  /** False once all messages are delivered, or the call is over. */
  readonly hasMore: () => boolean
  readonly deliverOne: () => void
  /** Runs work in such a way that an exception fails only this call. */
  readonly guard: (work: () => void) => void
}

/**
 * Passes a client's messages to a stream's handler, in batches of one tick each. The handler may call `pause` and
 * `resume` at any time, even while it is being given a message.
 */
export class BatchedDelivery {
  private readonly messages: Messages
  private isPaused = false
  /** Whether `deliverBatch` is running, or is scheduled for the next tick. */
  private isDelivering = false

  constructor(messages: Messages) {
    this.messages = messages
  }

  /** Begins to deliver, unless the delivery is paused or already in progress. */
  start(): void {
    if (this.isDelivering) return
    this.isDelivering = true
    this.deliverBatch()
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    this.isPaused = false
    this.start()
  }

  private deliverBatch(): void {
    const { messages } = this
    let delivered = 0
    while (!this.isPaused && messages.hasMore()) {
      if (delivered === messagesPerTick) {
        setImmediate(() => messages.guard(() => this.deliverBatch()))
        return
      }

      messages.deliverOne()
      delivered++
    }

    this.isDelivering = false
  }
}
