import { Code } from '../status.ts'
import type { OutgoingStream } from './outgoing-stream.ts'
import { certainlyNotSent, type CallOptions, type OutgoingCall } from './outgoing.ts'

/** A unary call or a streaming one. `isStreaming` tells them apart. */
export type Call = OutgoingCall | OutgoingStream

interface QueuedCall {
  readonly call: Call
  readonly options: CallOptions
  /** When the call was queued, as a `performance.now()` time. */
  readonly since: number
  /** Opens the call with its remaining timeout. */
  readonly open: (options: CallOptions) => void
}

/** A client's calls that cannot be sent yet, for example because it is still connecting. They are opened in order. */
export class CallQueue {
  private readonly calls = new Map<Call, QueuedCall>()
  private readonly canOpenCall: () => boolean

  /** `canOpenCall` returns whether the connection can send one more call now. */
  constructor(canOpenCall: () => boolean) {
    this.canOpenCall = canOpenCall
  }

  get size(): number {
    return this.calls.size
  }

  /** Queues a call. `open` later gets its options, with the time in the queue deducted from `timeout`. */
  add(call: Call, options: CallOptions, open: (options: CallOptions) => void): void {
    this.calls.set(call, { call, options, since: performance.now(), open })
  }

  remove(call: Call): void {
    this.calls.delete(call)
  }

  /** Empties the queue, and returns its calls. */
  takeAll(): Call[] {
    const all = [...this.calls.keys()]
    this.calls.clear()
    return all
  }

  /** Opens as many calls as the connection allows. A call whose timeout has passed fails instead. */
  openAsManyAsPossible(): void {
    if (this.calls.size === 0) return

    for (const { call, options, since, open } of this.calls.values()) {
      if (!this.canOpenCall()) return
      this.calls.delete(call)

      if (options.timeout === undefined) {
        open(options)
        continue
      }

      const timeout = options.timeout - (performance.now() - since)
      if (timeout > 0) open({ ...options, timeout })
      else call.fail(Code.deadlineExceeded, 'context deadline exceeded', certainlyNotSent)
    }
  }
}
