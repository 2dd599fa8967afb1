import { isError, Rejected, type Failure } from '../../../core/index.ts'
import { closable } from '../../streams/closable.ts'
import type { Emitted, SubscribeOptions } from '../../streams/subscriptions.ts'
import { clientClosed } from './giving-up.ts'
import type { Transport } from './transport.ts'

const positionLengthMax = 256

/**
 * Implements `subscribe` for a client that reaches the cluster over the network.
 *
 * A subscription yields the events that the replicated state machine emits after a given _position_. A position is an
 * opaque string that marks a point in the stream of events.
 */
export class RemoteSubscriptions {
  private readonly transport: Transport
  /** For each running subscription, the function that stops it. */
  private readonly stopFunctions = new Set<() => void>()
  private isClosed = false

  constructor(transport: Transport) {
    this.transport = transport
  }

  /**
   * Subscribes to the events after the position `after`. Without `after`, the subscription starts at the cluster's
   * current position. That position is requested during this call, and not when the caller starts to iterate, so that
   * the caller also gets the events that are emitted in between.
   */
  from({ after, signal }: SubscribeOptions): AsyncGenerator<Emitted<unknown>> {
    if (this.isClosed) throw clientClosed()
    if (after !== undefined && (typeof after !== 'string' || after.length > positionLengthMax))
      throw new Rejected('`after` must be the position of an event or a read', { code: 'position-unknown' })

    return closable(signal, (unsubscribed) => {
      const start = after ?? this.requestCurrentPosition(unsubscribed)
      return this.eventsAfter(start, unsubscribed)
    })
  }

  /**
   * Asks the cluster for its current position. If the request fails, the promise resolves with the failure. Nobody
   * awaits the promise until the caller starts to iterate, so a rejection could go unhandled.
   */
  private async requestCurrentPosition(unsubscribed: AbortSignal): Promise<string | Failure> {
    return new Promise((resolve) => {
      const noInput = ''
      const onSuccess = (position: unknown): void => resolve(position as string)
      const onFailure = resolve
      this.transport.start({ type: 'position' }, noInput, onSuccess, onFailure, unsubscribed)
    })
  }

  /** Yields the events after the position `start`, until the caller unsubscribes or the client is closed. */
  private async *eventsAfter(
    start: string | Promise<string | Failure>,
    unsubscribed: AbortSignal,
  ): AsyncGenerator<Emitted<unknown>> {
    const positionOrFailure = await start
    if (this.isClosed || unsubscribed.aborted) return
    if (isError(positionOrFailure)) throw positionOrFailure

    // The transport takes one signal, which must be aborted both by `close()` and by `unsubscribed`.
    const controller = new AbortController()
    const stop = (): void => controller.abort()
    this.stopFunctions.add(stop)
    unsubscribed.addEventListener('abort', stop)

    try {
      yield* this.transport.follow(positionOrFailure, controller.signal)
    } finally {
      this.stopFunctions.delete(stop)
      unsubscribed.removeEventListener('abort', stop)
    }
  }

  /** Ends all running subscriptions, and refuses new ones. */
  close(): void {
    this.isClosed = true
    for (const stop of this.stopFunctions) stop()
  }
}
