import type { Call } from './call.ts'
import type { MemoryClaim } from './memory-budget.ts'

/** A complete HTTP/2 request that is not a gRPC call. It is called a "page", even if it is for a JSON API. */
export interface PageRequest {
  readonly method: string
  /** The request path, including the query string. */
  readonly path: string
  /** The client's address and port. */
  readonly peer: string
  /** The common name in the client's certificate, or undefined if it presented none. */
  readonly certificateName: string | undefined
  readonly body: Buffer
  /** Whether a response has been sent or the client has disconnected. */
  readonly isOver: boolean
  /** The response's claim on the server's memory budget. It is released when the request is closed. */
  readonly memory?: MemoryClaim
  /** Returns the first value of the header with this lowercase name, if any. */
  header(name: string): string | undefined
  /** Sends the response. The body is not copied, so do not modify it. A second response is ignored. */
  respond(status: number, headers: Readonly<Record<string, string>>, body: Uint8Array): void
  /** Starts a streamed response. `writable` is called when more can be written, after `write` has returned false. */
  begin(status: number, headers: Readonly<Record<string, string>>, writable: () => void): PageInParts
  /** Calls `listener` when the response has been sent or the client has disconnected. */
  onClose(listener: () => void): void
}

/** A streamed response of unknown length. */
export interface PageInParts {
  /** Sends bytes without copying them. Returns false if the caller should wait for `writable` before writing more. */
  write(bytes: Uint8Array): boolean
  end(): void
}

/** Handles the HTTP/2 requests that are not gRPC calls. */
export interface Pages {
  /** The maximum size of a request body in bytes. Larger requests get status 413. */
  readonly bodyBytesMax: number
  /** Handles one request. If this throws, the client gets status 500. */
  answer(request: PageRequest): void
}

/** What a request needs from its connection: to send a response whole (`answerPage`), or in parts. */
export interface PageRequestOwner {
  answerPage(call: Call, status: number, headers: Readonly<Record<string, string>>, body: Uint8Array): void
  beginPage(call: Call, status: number, headers: Readonly<Record<string, string>>): void
  writePart(call: Call, bytes: Uint8Array): void
  endPage(call: Call): void
  /** Whether the writer of a streamed response should wait until its unsent bytes have been sent. */
  isBacklogged(call: Call): boolean
}

/** Presents a `Call` whose whole request has arrived as the `PageRequest` that `Pages` receives. */
export class ReceivedPageRequest implements PageRequest {
  readonly body: Buffer
  private readonly call: Call
  private readonly owner: PageRequestOwner

  constructor(call: Call, owner: PageRequestOwner) {
    this.call = call
    this.owner = owner
    this.body = call.body?.subarray(0, call.bodyLength) ?? Buffer.alloc(0)
  }

  get method(): string {
    return this.header(':method') ?? ''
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

  /** True as soon as a response has begun. `call.isOver` becomes true only later, when the call has been closed. */
  get isOver(): boolean {
    return this.call.isAnswered || this.call.isOver
  }

  get memory(): MemoryClaim {
    return this.call.memory
  }

  header(name: string): string | undefined {
    return this.call.metadata(name)
  }

  respond(status: number, headers: Readonly<Record<string, string>>, body: Uint8Array): void {
    if (!this.isOver) this.owner.answerPage(this.call, status, headers, body)
  }

  begin(status: number, headers: Readonly<Record<string, string>>, writable: () => void): PageInParts {
    const { call, owner } = this
    // The response can no longer be sent, so the caller gets a writer that does nothing.
    if (this.isOver) return { write: () => false, end: () => {} }

    call.streamedPage = { isWaiting: false, writable }
    owner.beginPage(call, status, headers)
    return {
      write: (bytes) => {
        if (call.isOver) return false

        owner.writePart(call, bytes)
        // Writing can end the call, if its client has left too much unread.
        const mustWait = call.isOver || owner.isBacklogged(call)
        // If `isWaiting` is set, the call invokes `writable` once its queued bytes have been sent.
        if (call.streamedPage !== undefined) call.streamedPage.isWaiting = mustWait
        return !mustWait
      },
      end: () => {
        if (!call.isOver) owner.endPage(call)
      },
    }
  }

  onClose(listener: () => void): void {
    this.call.onClose = listener
  }
}
