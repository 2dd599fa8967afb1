import type { Unary } from 'synod/internal/grpc'
import type { Status } from '../../etcd/statuses.ts'
import type { SideJob } from '../../base/side-job.ts'

export type Trailers = Readonly<Record<string, string>> | undefined

/**
 * If a response consists of several buffers, only this many bytes are joined for the observers. They need no more than
 * the response's header and the one field after it.
 */
const startBytes = 256

export interface Observer {
  /** Runs the observer's methods, and logs any exception from them, so that it does not fail the call. */
  readonly job: SideJob
  /**
   * If set, the call is rejected with this error, and its handler does not run. All observers see that as a failure.
   */
  readonly refusal?: Status | undefined
}

/** Learns how a call ends. At most one of `responded` and `failed` is called, possibly after `abandoned`. */
export interface CallObserver extends Observer {
  /** `start` is the beginning of the response, and is valid only until this method returns. */
  responded?(start: Uint8Array, bytes: number): void
  failed?(message: string, trailers: Trailers): void
  /** The client has stopped waiting. The handler may or may not go on. */
  abandoned?(): void
}

/**
 * Wraps a unary call for its handler, and tells the observers, such as the audit log, how it ends. A response is
 * reported even if the client no longer receives it.
 */
export class ObservedCall implements Required<Unary> {
  private readonly call: Unary
  private observers: readonly CallObserver[]
  private cancelListener: (() => void) | undefined = undefined

  constructor(call: Unary, observers: readonly CallObserver[]) {
    this.call = call
    this.observers = observers

    // A call has room for one cancel listener. Take that place, and pass the event on to the handler's listener.
    call.onCancel?.(() => {
      for (const observer of this.observers) observer.job.run(() => observer.abandoned?.())
      this.cancelListener?.()
    })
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

  get timeLeft(): number | undefined {
    return this.call.timeLeft
  }

  get cancelled(): boolean {
    return this.call.cancelled
  }

  metadata(name: string): string | undefined {
    return this.call.metadata(name)
  }

  onCancel(listener: () => void): void {
    this.cancelListener = listener
  }

  /** Reserves memory for the response. If it returns false, the handler must wait until `granted` is called. */
  reserve(bytes: number, granted: () => void): boolean {
    return this.call.reserve?.(bytes, granted) ?? true
  }

  /** The response is `message`, followed by the buffers in `tail`. */
  respond(message: Uint8Array, tail?: readonly Uint8Array[]): void {
    const bytes = tail?.reduce((sum, part) => sum + part.length, message.length) ?? message.length
    const start = tail === undefined ? message : Buffer.concat([message, ...tail], Math.min(bytes, startBytes))

    // Catch exceptions here instead of using `job.run`, which would need a closure for each response.
    for (const observer of this.takeObservers()) {
      try {
        observer.responded?.(start, bytes)
      } catch (error) {
        observer.job.failed(error)
      }
    }

    this.call.respond(message, tail)
  }

  fail(code: number, message: string, trailers?: Trailers): void {
    this.reportFailure(message, trailers)
    this.call.fail(code, message, trailers)
  }

  /** Tells the observers of a failure, without sending anything to the client. */
  reportFailure(message: string, trailers: Trailers): void {
    for (const observer of this.takeObservers()) observer.job.run(() => observer.failed?.(message, trailers))
  }

  /** Returns the observers, and forgets them. A call ends only once, so they must not hear of a second response. */
  private takeObservers(): readonly CallObserver[] {
    const { observers } = this
    this.observers = []
    return observers
  }
}
