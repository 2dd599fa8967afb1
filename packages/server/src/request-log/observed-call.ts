import type { Unary, UnaryRoute } from 'synod/internal/grpc'
import type { SideJob } from '../side-job.ts'

export type Trailers = Readonly<Record<string, string>> | undefined

/** Enough for a response's header and the number or flag that follows it. */
const startBytes = 256

/** Learns how a call ends. At most one of `responded` and `failed` is called, possibly after `abandoned`. */
export interface CallObserver {
  /** Receives the exceptions that the methods throw. */
  readonly job: SideJob
  /** `start` is the beginning of the response, and is valid only until this method returns. */
  responded(start: Uint8Array, bytes: number): void
  failed(message: string, trailers: Trailers): void
  /** The client has stopped waiting. The handler may or may not go on. */
  abandoned(): void
}

/** Calls the route's handler, and reports its response to `observer`, even if the client no longer receives it. */
export function observe(route: UnaryRoute, call: Unary, message: Uint8Array, observer: CallObserver): void {
  const observed = new ObservedCall(call, observer)
  try {
    route.unary(observed, message)
  } catch (error) {
    observed.reportFailure('internal error', undefined)
    throw error
  }
}

class ObservedCall implements Required<Unary> {
  private readonly call: Unary
  private observer: CallObserver | undefined
  private cancelListener: (() => void) | undefined = undefined

  constructor(call: Unary, observer: CallObserver) {
    this.call = call
    this.observer = observer
    call.onCancel?.(() => {
      observer.job.run(() => this.observer?.abandoned())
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

  get cancelled(): boolean {
    return this.call.cancelled
  }

  metadata(name: string): string | undefined {
    return this.call.metadata(name)
  }

  onCancel(listener: () => void): void {
    this.cancelListener = listener
  }

  reserve(bytes: number, granted: () => void): boolean {
    return this.call.reserve?.(bytes, granted) ?? true
  }

  respond(message: Uint8Array, tail?: readonly Uint8Array[]): void {
    const bytes = tail?.reduce((sum, part) => sum + part.length, message.length) ?? message.length
    const start = tail === undefined ? message : Buffer.concat([message, ...tail], Math.min(bytes, startBytes))
    const observer = this.end()
    try {
      observer?.responded(start, bytes)
    } catch (error) {
      observer?.job.failed(error)
    }
    this.call.respond(message, tail)
  }

  fail(code: number, message: string, trailers?: Trailers): void {
    this.reportFailure(message, trailers)
    this.call.fail(code, message, trailers)
  }

  reportFailure(message: string, trailers: Trailers): void {
    const observer = this.end()
    observer?.job.run(() => observer.failed(message, trailers))
  }

  /** Returns the observer only the first time, because a second response is ignored. */
  private end(): CallObserver | undefined {
    const { observer } = this
    this.observer = undefined
    return observer
  }
}
