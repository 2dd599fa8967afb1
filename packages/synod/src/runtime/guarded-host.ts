import {
  AssertionFailed,
  messageOf,
  type Halt,
  type Hello,
  type Host,
  type Introduction,
  type NodeId,
  present,
  type Refusal,
  type Watermark,
} from '../core/index.ts'

/**
 * Guards all calls into a member. An exception means a broken invariant, and halts the member. After a halt or `close`,
 * all calls are dropped, so that nothing more is sent or acknowledged.
 *
 * `startMember` gives this object to the clock, the disk and the transport in place of the member, which is the `Host`.
 */
export class GuardedHost implements Host {
  private host: Host | undefined
  private isInsideCall = false
  private closed = false
  private readonly onHalt: (reason: Halt) => void
  private readonly onFrame: (from: NodeId) => void

  /** `onFrame` is called for each frame from a peer, before the member receives it. */
  constructor(onHalt: (reason: Halt) => void, onFrame: (from: NodeId) => void = () => undefined) {
    this.onHalt = onHalt
    this.onFrame = onFrame
  }

  /** Sets the member. The constructor cannot take it: the member is built from its ports, which need this object. */
  bind(host: Host): void {
    this.host = host
  }

  /** No more calls go through. */
  close(): void {
    this.closed = true
  }

  /** Stops all further calls, and reports the reason. Only the first halt is reported, and none after `close`. */
  halt(reason: Halt): void {
    if (this.closed) return
    this.close()
    this.onHalt(reason)
  }

  /** Runs any other call into the member, such as the completion of a disk operation or the request of a client. */
  enter(call: () => void): void {
    if (this.closed) return
    if (this.isInsideCall) throw new AssertionFailed('calls into a member are never nested')

    this.isInsideCall = true
    try {
      call()
    } catch (error) {
      this.halt(haltReasonOf(error))
    } finally {
      this.isInsideCall = false
    }
  }

  // The methods of `Host`, each passed on through `enter`. After a halt, those with a result return undefined.

  alarm(): void {
    this.enter(() => this.bound().alarm())
  }

  flush(): void {
    this.enter(() => this.bound().flush())
  }

  arrived(from: NodeId, frame: Uint8Array, version?: number): void {
    this.enter(() => {
      this.onFrame(from)
      this.bound().arrived(from, frame, version)
    })
  }

  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    this.enter(() => this.bound().greeted(hello, answer))
  }

  lastSeen(peer: NodeId): Watermark | undefined {
    let watermark: Watermark | undefined
    this.enter(() => {
      watermark = this.bound().lastSeen?.(peer)
    })
    return watermark
  }

  refused(by: NodeId, refusal: Refusal): void {
    this.enter(() => this.bound().refused(by, refusal))
  }

  connected(to: NodeId): void {
    this.enter(() => this.bound().connected(to))
  }

  disconnected(from: NodeId): void {
    this.enter(() => this.bound().disconnected?.(from))
  }

  introduce(): Introduction | undefined {
    let introduction: Introduction | undefined
    this.enter(() => {
      introduction = this.bound().introduce()
    })
    return introduction
  }

  private bound(): Host {
    return present(this.host, 'a member is bound before its ports call it')
  }
}

function haltReasonOf(cause: unknown): Halt {
  const what = cause instanceof AssertionFailed ? 'assertion failed' : 'unexpected error'
  const message = messageOf(cause)
  return { code: 'assertion', message: `${what}: ${message}`, cause }
}
