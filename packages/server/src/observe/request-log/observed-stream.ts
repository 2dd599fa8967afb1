import { isInstance } from 'synod/internal/core'
import type { Streaming } from 'synod/internal/grpc'
import type { Observer, Trailers } from './observed-call.ts'

/** Learns what a stream receives and sends, and whether it fails. The bytes are valid only until the method returns. */
export interface StreamObserver extends Observer {
  received?(message: Uint8Array, isFirst: boolean, call: Streaming): void
  /**
   * A sent message may continue in further buffers, its "tail", as with a batch of watch events. `totalLength` includes
   * the tail, and `tailStart` is the first of its buffers.
   */
  sent(message: Uint8Array, totalLength: number, tailStart: Uint8Array | undefined, call: Streaming): void
  failed?(message: string, trailers: Trailers, call: Streaming): void
}

/** Wraps a streaming call for its handler, and reports its messages to the observers, such as the audit log. */
export class ObservedStream implements Required<Streaming> {
  private readonly call: Streaming
  private readonly observers: readonly StreamObserver[]
  /**
   * The observer, if there is exactly one, as for most streams. When an event is sent to many watchers, going through
   * each stream's array would cost a cache miss for each of them.
   */
  private readonly soleObserver: StreamObserver | undefined
  private hasReceived = false

  constructor(call: Streaming, observers: readonly StreamObserver[]) {
    this.call = call
    this.observers = observers
    this.soleObserver = observers.length === 1 ? observers[0] : undefined
  }

  get path(): string {
    return this.call.path
  }

  get peer(): string {
    return this.call.peer
  }

  get certificateName(): string | undefined {
    return this.call.certificateName
  }

  get deadline(): number | undefined {
    return this.call.deadline
  }

  get isOver(): boolean {
    return this.call.isOver
  }

  get unsentBytes(): number {
    return this.call.unsentBytes
  }

  metadata(name: string): string | undefined {
    return this.call.metadata(name)
  }

  send(message: Uint8Array, tail?: Uint8Array | readonly Uint8Array[]): boolean {
    if (this.isOver) return false

    if (this.soleObserver !== undefined) this.reportSent(this.soleObserver, message, tail)
    else for (const observer of this.observers) this.reportSent(observer, message, tail)
    return this.call.send(message, tail)
  }

  /** `tail` is the rest of the message, as one buffer or several. An exception is logged by the observer's `job`. */
  private reportSent(observer: StreamObserver, message: Uint8Array, tail?: Uint8Array | readonly Uint8Array[]): void {
    try {
      if (tail === undefined || isInstance(tail, Uint8Array)) {
        const totalLength = message.length + (tail?.length ?? 0)
        observer.sent(message, totalLength, tail, this.call)
      } else {
        const totalLength = tail.reduce((sum, part) => sum + part.length, message.length)
        observer.sent(message, totalLength, tail[0], this.call)
      }
    } catch (error) {
      observer.job.failed(error)
    }
  }

  /** Messages from the client do not pass through this wrapper, so the code that receives them calls this. */
  reportReceived(message: Uint8Array): void {
    for (const observer of this.observers) {
      try {
        observer.received?.(message, !this.hasReceived, this.call)
      } catch (error) {
        observer.job.failed(error)
      }
    }
    this.hasReceived = true
  }

  maySend(): boolean {
    return this.call.maySend?.() ?? true
  }

  pause(): void {
    this.call.pause()
  }

  resume(): void {
    this.call.resume()
  }

  end(trailers?: Trailers): void {
    this.call.end(trailers)
  }

  fail(code: number, message: string, trailers?: Trailers): void {
    if (!this.isOver)
      for (const observer of this.observers) observer.job.run(() => observer.failed?.(message, trailers, this.call))
    this.call.fail(code, message, trailers)
  }
}
