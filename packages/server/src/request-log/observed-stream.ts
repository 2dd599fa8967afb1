import type { Streaming, StreamHandler } from 'synod/internal/grpc'
import type { Trailers } from './observed-call.ts'
import type { SideJob } from '../side-job.ts'

export interface StreamObserver {
  /** Receives the exceptions that the methods throw. */
  readonly job: SideJob
  /** `message` is valid only until this method returns. `bytes` is its length together with its tail. */
  sent(message: Uint8Array, bytes: number, tailStart: Uint8Array | undefined, call: Streaming): void
  failed(message: string, trailers: Trailers, call: Streaming): void
}

/** The same handler, except that `message` receives the client's messages and must pass them on. */
export function withMessages(handler: StreamHandler, message: StreamHandler['message']): StreamHandler {
  return {
    message,
    halfClosed: () => handler.halfClosed?.(),
    writable: () => handler.writable?.(),
    cancelled: () => handler.cancelled?.(),
  }
}

/** A streaming call that reports what its handler sends. */
export class ObservedStream implements Required<Streaming> {
  private readonly call: Streaming
  private readonly observer: StreamObserver

  constructor(call: Streaming, observer: StreamObserver) {
    this.call = call
    this.observer = observer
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
    try {
      if (tail === undefined || tail instanceof Uint8Array)
        this.observer.sent(message, message.length + (tail?.length ?? 0), tail, this.call)
      else {
        const bytes = tail.reduce((sum, part) => sum + part.length, message.length)
        this.observer.sent(message, bytes, tail[0], this.call)
      }
    } catch (error) {
      this.observer.job.failed(error)
    }
    return this.call.send(message, tail)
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
    if (!this.isOver) this.observer.job.run(() => this.observer.failed(message, trailers, this.call))
    this.call.fail(code, message, trailers)
  }
}
