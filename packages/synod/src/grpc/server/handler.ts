/**
 * The server's side of a unary call. The handler responds once, with `respond` or `fail`, either synchronously or
 * later. A second response is ignored, and so is a response to a canceled call.
 */
export interface Unary {
  /** The method's path, `/package.Service/Method`. */
  readonly path: string
  /** The client's address and port. */
  readonly peer: string
  /** The common name in the client's certificate, if the server requested and verified one. */
  readonly certificateName?: string | undefined
  /** Returns the first metadata value with this lowercase name, if any. */
  metadata(name: string): string | undefined
  /** The client's timeout (`grpc-timeout`), if it set one. It is a duration in milliseconds from the call's arrival. */
  readonly deadline: number | undefined
  /** The milliseconds until that timeout, which are negative once it has passed. */
  readonly timeLeft?: number | undefined
  /** Whether the client has canceled the call or disconnected, or the deadline has passed. */
  readonly cancelled: boolean
  /**
   * Calls `listener` once if the call is canceled, so that a long-running handler can stop. Calls from a server always
   * have this method. It is optional only for calls that you construct yourself.
   */
  onCancel?(listener: () => void): void
  /**
   * Reserves memory for a response of about `bytes` bytes, before it is built. Returns true if the response may be
   * built now, and false if clients must read earlier responses first. In that case, `granted` is called once the
   * memory is reserved, unless the call ends first. Calling this again resizes the reservation.
   *
   * Calls from a server always have this method. It is optional only for calls that you construct yourself.
   */
  reserve?(bytes: number, granted: () => void): boolean
  /**
   * Sends a copy of the message as the response, with status OK.
   *
   * The parts of `tail` are appended to the message without being copied. They must never be modified afterward.
   */
  respond(message: Uint8Array, tail?: readonly Uint8Array[]): void
  /**
   * Fails the call with a status other than OK. Trailer names must be lowercase and values must be printable ASCII.
   * Values for names that end in `-bin` must be base64-encoded.
   */
  fail(code: number, message: string, trailers?: Readonly<Record<string, string>>): void
}

/** The server's side of a streaming call: client streaming, server streaming or bidirectional. */
export interface Streaming {
  /** The method's path, `/package.Service/Method`. */
  readonly path: string
  /** The client's address and port. */
  readonly peer: string
  /** The common name in the client's certificate, if the server requested and verified one. */
  readonly certificateName?: string | undefined
  /** Returns the first metadata value with this lowercase name, if any. */
  metadata(name: string): string | undefined
  /** The client's timeout (`grpc-timeout`), if it set one. It is a duration in milliseconds from the call's arrival. */
  readonly deadline: number | undefined
  /** Whether the call has ended. Its methods then have no effect. */
  readonly isOver: boolean
  /** The number of this call's message bytes that are waiting for flow control or for the socket. */
  readonly unsentBytes: number
  /**
   * Sends a copy of the message. Messages are sent in order. Returns false if `unsentBytes` exceeds the server's limit
   * `streamUnsentBytesMax`, in which case the handler should wait for `writable`.
   *
   * `tail`, which may be a list of parts, is appended to the message without being copied, so that many calls can share
   * it. It must never be modified afterward.
   */
  send(message: Uint8Array, tail?: Uint8Array | readonly Uint8Array[]): boolean
  /**
   * Returns false if this connection, or the whole server, has too many unsent stream messages. The handler should then
   * wait for `writable` before it builds a large message. Calls from a server always have this method.
   */
  maySend?(): boolean
  /** Stops delivering messages until `resume` is called. The client stops sending once its window is used up. */
  pause(): void
  resume(): void
  /** Ends the call with status OK, after all queued messages. */
  end(trailers?: Readonly<Record<string, string>>): void
  /** Ends the call with an error status, after all queued messages. */
  fail(code: number, message: string, trailers?: Readonly<Record<string, string>>): void
}

/**
 * Receives the events of a server's streaming call. If a method throws, the error is logged and the call fails with
 * `Code.internal`.
 */
export interface StreamHandler {
  /** Called for each message from the client. The bytes are valid only until this method returns. */
  message(message: Uint8Array): void
  /** Called when the client has finished sending. It can still receive messages. */
  halfClosed?(): void
  /** Called when more can be sent, after `send` or `maySend` has returned false. */
  writable?(): void
  /**
   * Called once if the call ends other than by the handler's `end` or `fail`: the client canceled it or disconnected,
   * its deadline passed, a limit was reached, or the server is stopping.
   */
  cancelled?(): void
}
