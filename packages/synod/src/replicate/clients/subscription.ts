import { isError, Rejected, type Failure } from '../../core/index.ts'
import { closable } from '../streams/closable.ts'
import type { Emitted, SubscribeOptions } from '../streams/subscriptions.ts'
import { closed } from './dispatcher.ts'
import type { Transport } from './transport.ts'

/** Implements a client's `subscribe`: finds the first position, follows the transport's events, and ends with `close`. */
export class RemoteSubscriptions {
  private readonly transport: Transport
  /** One function for each running subscription, which ends it. */
  private readonly stops = new Set<() => void>()
  private isClosed = false

  constructor(transport: Transport) {
    this.transport = transport
  }

  /** The first position is requested now, not when the caller first asks for an event. */
  from({ after, signal }: SubscribeOptions): AsyncGenerator<Emitted<unknown>> {
    if (this.isClosed) throw closed()
    if (after !== undefined && (typeof after !== 'string' || after.length > 256))
      throw new Rejected('`after` must be the position of an event or a read', { code: 'position-unknown' })

    return closable(signal, (ended) => this.untilStopped(after ?? this.currentPosition(ended), ended))
  }

  /** Returns a failure instead of rejecting, because nobody awaits this promise until the first event is asked for. */
  private async currentPosition(signal: AbortSignal): Promise<string | Failure> {
    return new Promise((resolve) => {
      this.transport.start({ type: 'position' }, '', (position) => resolve(position as string), resolve, signal)
    })
  }

  private async *untilStopped(
    start: string | Promise<string | Failure>,
    signal: AbortSignal,
  ): AsyncGenerator<Emitted<unknown>> {
    const after = await start
    if (this.isClosed || signal.aborted) return
    if (isError(after)) throw after

    const controller = new AbortController()
    const stop = (): void => controller.abort()
    this.stops.add(stop)
    signal.addEventListener('abort', stop)

    try {
      yield* this.transport.follow(after, controller.signal)
    } finally {
      this.stops.delete(stop)
      signal.removeEventListener('abort', stop)
    }
  }

  close(): void {
    this.isClosed = true
    for (const stop of this.stops) stop()
  }
}
